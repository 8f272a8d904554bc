/** Carries out a plan that is already made: one that a user has confirmed, or that of a `fuxiBackfill` which has chosen its periods itself. */
import { schemaProblems } from '../../services/base/problems.ts';
import { type BackfillProgress, repairSchema } from '../../services/fuxi/backfill-contract.ts';
import { repairProblems } from '../../services/fuxi/core/schedule/repair-checks.ts';
import { invalidDocument } from '../invalid-document.ts';
import { BackfillRun } from './backfill-run.ts';

export async function fuxiRepair(input: unknown): Promise<BackfillProgress> {
  const parsed = repairSchema.safeParse(input);
  const problems = parsed.success ? repairProblems(parsed.data) : schemaProblems(parsed.error);
  if (!parsed.success || problems.length > 0) throw invalidDocument('InvalidBackfill', problems);
  return await new BackfillRun(parsed.data.runs.length).runAll(parsed.data);
}
