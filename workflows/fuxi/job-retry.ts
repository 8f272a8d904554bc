/** A failed run is retried only once. The retry itself checks that, so it holds for commands, pages, requests and plain documents alike. */

import { ApplicationFailure, workflowInfo } from '@temporalio/workflow';
import { ALREADY_RETRIED } from '../../services/fuxi/request-contract.ts';
import { JOB_ACTIVITY_OPTIONS, type JobRun } from './job-run.ts';
import { isScheduled } from './job-times.ts';
import { runStep } from './short-steps.ts';
import { has } from './version.ts';

/**
 * Call it before the run has any effect. A refused run ends without tasks for failures and without a record in Shennong, where it would hide the
 * outcome of the other retry. Failure: AlreadyRetried.
 */
export async function claimRetry(run: JobRun, retryOf: string): Promise<void> {
  // Each run of a schedule is new work, even if the schedule was made from the document of a retry.
  if (isScheduled() || !has('retries-claim')) return;
  const { workflowId, runId, firstExecutionRunId: firstRunId } = workflowInfo();
  const claim = { retryOf, quotaGroup: run.job.quotaGroup, workflowId, runId, firstRunId };
  const { retriedBy } = await runStep(JOB_ACTIVITY_OPTIONS, (steps) =>
    steps.claimRetry.executeWithOptions({ summary: 'check that this is the only retry of the failed run' }, [claim]),
  );
  if (retriedBy === undefined) return;
  const message = `the failed run has already been retried by a later run of ${retriedBy}; if that has failed too, retry that`;
  run.state.markFailed(message, Date.now());
  run.enter('failed');
  throw ApplicationFailure.nonRetryable(message, ALREADY_RETRIED);
}
