import { eq } from 'drizzle-orm';
import type { LineageContext } from '../context.ts';
import { runs } from '../tables.ts';

/** The RPC method `checkExamples`. The rows may come from any connection of the run's quota group. */
export async function checkExamples(
  { snapshot, mayRead }: LineageContext,
  { runId, task }: { runId: string; task: string },
): Promise<{ examples: string[] }> {
  const [run] = await snapshot.db.select().from(runs).where(eq(runs.runId, runId));
  const isAllowed = run && [`database://any@${run.quotaGroup}/`, ...run.reads, ...run.writes].every((location) => mayRead(location));
  return { examples: isAllowed && Object.hasOwn(run.examples, task) ? run.examples[task]! : [] };
}
