import type { WorkflowHandleWithFirstExecutionRunId } from '@temporalio/client';
import { shellWord } from '../../services/base/shell-words.ts';
import { withoutUndefined } from '../../services/base/without-undefined.ts';
import { jobSummary } from '../../services/fuxi/core/job-master/job-summary.ts';
import type { JsonObject } from '../../services/fuxi/core/schedule/job-dates.ts';
import { RERUN_MEMO } from '../../services/fuxi/request-contract.ts';
import { pageUrlInWebUi, type Temporal } from '../connect/temporal.ts';
import { JOB_WORKFLOW_TYPE } from '../temporal/job-schedules.ts';
import { startWorkflow } from '../temporal/start-workflow.ts';

export interface JobMemo {
  /** Where the document came from. */
  source?: unknown;
  /** The id of the run that this job runs again. */
  rerunOf?: string | undefined;
}

export function submitJob(
  { client, cluster }: Temporal,
  id: string,
  document: unknown,
  { source, rerunOf }: JobMemo,
): Promise<WorkflowHandleWithFirstExecutionRunId> {
  const staticSummary = jobSummary(document as JsonObject, { label: 'Tasks and logs', url: pageUrlInWebUi(cluster, 'job', { id }) });
  const memo = withoutUndefined({ source, [RERUN_MEMO]: rerunOf });
  const options = { staticSummary, memo };
  return startWorkflow(client, JOB_WORKFLOW_TYPE, id, document, options).catch((error: Error) => {
    if (error.name !== 'WorkflowExecutionAlreadyStartedError') throw error;
    throw new Error(`a job with the id ${id} is running; see it with: feitian job watch ${shellWord(id)}`, { cause: error });
  });
}
