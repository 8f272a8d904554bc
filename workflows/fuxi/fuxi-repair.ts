/**
 * A repair is a backfill of several jobs, a few runs at a time. A run starts when the runs in its `after` have succeeded, so a failure blocks only
 * its dependants.
 */
import { schemaProblems } from '../../services/base/problems.ts';
import { type BackfillProgress, repairSchema } from '../../services/fuxi/backfill-contract.ts';
import { repairProblems } from '../../services/fuxi/core/repair-checks.ts';
import { invalidDocument } from '../invalid-document.ts';
import { BackfillRun, isCancelled } from './backfill-run.ts';

export async function fuxiRepair(input: unknown): Promise<BackfillProgress> {
  const parsed = repairSchema.safeParse(input);
  const problems = parsed.success ? repairProblems(parsed.data) : schemaProblems(parsed.error);
  if (!parsed.success || problems.length > 0) throw invalidDocument('InvalidBackfill', problems);
  const { jobs, runs, atOnce } = parsed.data;
  const backfill = new BackfillRun(runs.length);
  const waiting = new Map(runs.entries());
  const running = new Map<number, Promise<void>>();
  const succeeded = new Set<number>();
  const run = async (position: number): Promise<void> => {
    const { job, date } = runs[position]!;
    const { document, memo } = jobs.find((each) => each.document.name === job)!;
    if (await backfill.runJob(document, date, memo)) succeeded.add(position);
    running.delete(position);
  };
  for (;;) {
    for (const [position, { after }] of waiting) {
      if (running.size >= atOnce || isCancelled()) break;
      if (!after.every((earlier) => succeeded.has(earlier))) continue;
      waiting.delete(position);
      running.set(position, run(position));
    }
    if (running.size === 0) return backfill.end();
    await Promise.race(running.values());
  }
}
