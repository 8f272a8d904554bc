/** A backfill runs one job for many dates, in order and a few at a time. A failed job doesn't stop the others, but fails the backfill at its end. */
import { patched, workflowInfo } from '@temporalio/workflow';
import { schemaProblems } from '../../services/base/problems.ts';
import { type BackfillProgress, backfillSchema } from '../../services/fuxi/backfill-contract.ts';
import { backfillProblems } from '../../services/fuxi/core/start-checks.ts';
import { invalidDocument } from '../invalid-document.ts';
import { BackfillRun, isCancelled } from './backfill-run.ts';

export async function fuxiBackfill(document: unknown): Promise<BackfillProgress> {
  const parsed = backfillSchema.safeParse(document);
  if (!parsed.success) throw invalidDocument('InvalidBackfill', schemaProblems(parsed.error));
  const { job, dates, atOnce } = parsed.data;
  const problems = backfillProblems(job, dates, Date.now());
  if (problems.length > 0 && patched('backfill-is-checked')) throw invalidDocument('InvalidBackfill', problems);
  const backfill = new BackfillRun(dates.length);
  const left = [...dates];
  const runInTurn = async (): Promise<void> => {
    for (let date = left.shift(); date !== undefined && !isCancelled(); date = left.shift())
      await backfill.runJob(job, date, workflowInfo().memo ?? {});
  };
  await Promise.all(Array.from({ length: atOnce }, runInTurn));
  return backfill.end();
}
