/**
 * A failed run is retried only once, and not after it was run again. The retry itself checks that, so it holds for commands, pages, requests and plain
 * documents alike.
 */

import { ApplicationFailure, workflowInfo } from '@temporalio/workflow';
import type { Activities } from '../../activities/index.ts';
import { ALREADY_RETRIED, RERUN_MEMO, runIdSchema } from '../../services/fuxi/request-contract.ts';
import { JOB_ACTIVITY_OPTIONS, type JobRun } from './job-run.ts';
import { isScheduled } from './job-times.ts';
import { runStep } from './short-steps.ts';

type EarlierRun = Pick<Parameters<Activities['claimRetry']>[0], 'retryOf' | 'isRerun'>;

/** The run whose work this one takes up, and which it must claim. */
export function earlierRunOf({ job }: JobRun): EarlierRun | undefined {
  // Each run of a schedule is new work, even if the schedule was made from the document of a retry.
  if (isScheduled()) return undefined;
  if (job.retryOf) return { retryOf: job.retryOf };
  const rerunOf = runIdSchema.safeParse(workflowInfo().memo?.[RERUN_MEMO]).data;
  return rerunOf ? { retryOf: rerunOf, isRerun: true } : undefined;
}

/**
 * Call it before the run has any effect. A refused run ends without tasks for failures and without a record in Shennong, where it would hide the
 * outcome of the other retry. Failure: AlreadyRetried.
 */
export async function claimEarlierRun(run: JobRun, earlier: EarlierRun): Promise<void> {
  const { workflowId, runId, firstExecutionRunId: firstRunId } = workflowInfo();
  const claim = { ...earlier, quotaGroup: run.job.quotaGroup, workflowId, runId, firstRunId };
  const summary = earlier.isRerun ? 'prevent a retry of the earlier run' : 'check that this is the only retry of the failed run';
  const { retriedBy } = await runStep(JOB_ACTIVITY_OPTIONS, (steps) => steps.claimRetry.executeWithOptions({ summary }, [claim]));
  if (retriedBy === undefined) return;
  const message = `the failed run has already been retried or run again, by a later run of ${retriedBy}; if that has failed too, retry that`;
  run.state.markFailed(message, Date.now());
  run.enter('failed');
  throw ApplicationFailure.nonRetryable(message, ALREADY_RETRIED);
}
