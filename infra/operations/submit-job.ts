import type { WorkflowHandleWithFirstExecutionRunId } from '@temporalio/client';
import { shellWord } from '../../services/base/shell-words.ts';
import { jobSummary } from '../../services/fuxi/core/job-master/job-summary.ts';
import type { JsonObject } from '../../services/fuxi/core/schedule/job-dates.ts';
import { pageUrlInWebUi, type Temporal } from '../connect/temporal.ts';
import { JOB_WORKFLOW_TYPE } from '../temporal/job-schedules.ts';
import { startWorkflow } from '../temporal/start-workflow.ts';

/** @param source where the document came from, for the workflow's memo */
export function submitJob(
  { client, cluster }: Temporal,
  id: string,
  document: unknown,
  source: unknown,
): Promise<WorkflowHandleWithFirstExecutionRunId> {
  const staticSummary = jobSummary(document as JsonObject, { label: 'Tasks and logs', url: pageUrlInWebUi(cluster, 'job', { id }) });
  const options = { staticSummary, ...(source ? { memo: { source } } : {}) };
  return startWorkflow(client, JOB_WORKFLOW_TYPE, id, document, options).catch((error: Error) => {
    if (error.name !== 'WorkflowExecutionAlreadyStartedError') throw error;
    throw new Error(`a job with the id ${id} is running; see it with: feitian job watch ${shellWord(id)}`, { cause: error });
  });
}
