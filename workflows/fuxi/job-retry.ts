/**
 * A failed run is retried only once, and not after it was run again. The retry itself checks that, so it holds for commands, pages, requests and plain
 * documents alike.
 */

import { workflowInfo } from '@temporalio/workflow';
import type { Claim, JobEvent } from '../../services/fuxi/core/job-master/job-master.ts';
import type { JobRun } from '../../services/fuxi/core/job-master/job-run.ts';
import { RERUN_MEMO, runIdSchema } from '../../services/fuxi/request-contract.ts';
import { JOB_ACTIVITY_OPTIONS } from './job-activities.ts';
import { isScheduled } from './job-times.ts';
import { runStep } from './short-steps.ts';

export function claimOf({ job }: JobRun): Claim | undefined {
  // Each run of a schedule is new work, even if the schedule was made from the document of a retry.
  if (isScheduled()) return undefined;
  if (job.retryOf) return { retryOf: job.retryOf };
  const rerunOf = runIdSchema.safeParse(workflowInfo().memo?.[RERUN_MEMO]).data;
  return rerunOf ? { retryOf: rerunOf, isRerun: true } : undefined;
}

export async function claimEarlierRun(run: JobRun, claim: Claim): Promise<JobEvent> {
  const { workflowId, runId, firstExecutionRunId: firstRunId } = workflowInfo();
  const request = { ...claim, quotaGroup: run.job.quotaGroup, workflowId, runId, firstRunId };
  const summary = claim.isRerun ? 'prevent a retry of the earlier run' : 'check that this is the only retry of the failed run';
  const { retriedBy } = await runStep(JOB_ACTIVITY_OPTIONS, (steps) => steps.claimRetry.executeWithOptions({ summary }, [request]));
  return retriedBy === undefined ? { kind: 'done' } : { kind: 'refused', retriedBy };
}
