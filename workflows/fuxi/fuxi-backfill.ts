/** A backfill runs one job for many dates, in order and a few at a time. A failed job doesn't stop the others, but fails the backfill at its end. */
import {
  ApplicationFailure,
  CancellationScope,
  CancelledFailure,
  ChildWorkflowCancellationType,
  executeChild,
  ParentClosePolicy,
  patched,
  setCurrentDetails,
  setHandler,
  workflowInfo,
} from '@temporalio/workflow';
import { codeBlock } from '../../services/base/code-block.ts';
import { schemaProblems } from '../../services/base/problems.ts';
import { type BackfillProgress, backfilledJobId, backfillSchema } from '../../services/fuxi/backfill-contract.ts';
import { backfillProblems } from '../../services/fuxi/core/start-checks.ts';
import { invalidDocument } from '../invalid-document.ts';
import { progressQuery } from '../long-work.ts';

/** Maximum number of failed jobs listed in a message. */
const NAMED_MAX = 20;

export async function fuxiBackfill(document: unknown): Promise<BackfillProgress> {
  const parsed = backfillSchema.safeParse(document);
  if (!parsed.success) throw invalidDocument('InvalidBackfill', schemaProblems(parsed.error));
  const { job, dates, atOnce } = parsed.data;
  const problems = backfillProblems(job, dates, Date.now());
  if (problems.length > 0 && patched('backfill-is-checked')) throw invalidDocument('InvalidBackfill', problems);
  const progress: BackfillProgress = { startedAtMs: Date.now(), dates: dates.length, done: 0, running: [], failed: [] };
  setHandler(progressQuery, () => progress, { description: 'How many jobs are done, and which run or have failed' });
  const show = (): void => {
    const jobs = [...progress.running.map((id) => `runs    ${id}`), ...progress.failed.slice(0, NAMED_MAX).map((id) => `failed  ${id}`)];
    setCurrentDetails([`**${progress.done} of ${dates.length} done**`, '', ...codeBlock(jobs.join('\n'))].join('\n'));
  };
  const isCancelled = (): boolean => CancellationScope.current().consideredCancelled;
  const left = [...dates];
  const runInTurn = async (): Promise<void> => {
    for (let date = left.shift(); date !== undefined && !isCancelled(); date = left.shift()) {
      const workflowId = backfilledJobId(job.name, date);
      progress.running.push(workflowId);
      show();
      await executeChild('fuxiJob', {
        workflowId,
        // Drop the deadline (`due`), which makes no sense for a past date.
        args: [{ ...job, date, due: undefined }],
        memo: workflowInfo().memo ?? {},
        parentClosePolicy: ParentClosePolicy.REQUEST_CANCEL,
        cancellationType: ChildWorkflowCancellationType.WAIT_CANCELLATION_COMPLETED,
        staticSummary: job.name,
      }).then(
        () => progress.done++,
        () => progress.failed.push(workflowId),
      );
      progress.running = progress.running.filter((id) => id !== workflowId);
    }
  };
  await Promise.all(Array.from({ length: atOnce }, runInTurn));
  show();
  if (isCancelled()) throw new CancelledFailure('the backfill was cancelled');
  if (progress.failed.length === 0) return progress;
  const message = `${progress.failed.length} of ${dates.length} jobs did not succeed: ${progress.failed.slice(0, NAMED_MAX).join(', ')}`;
  throw ApplicationFailure.create({ nonRetryable: true, type: 'JobsFailed', message });
}
