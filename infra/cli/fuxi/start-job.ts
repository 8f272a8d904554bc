import type { WorkflowHandleWithFirstExecutionRunId } from '@temporalio/client';
import { shellWord } from '../../../services/base/shell-words.ts';
import { jobSummary } from '../../../services/fuxi/core/job-master/job-summary.ts';
import { pageUrlInWebUi, type Temporal } from '../../connect/temporal.ts';
import { JOB_WORKFLOW_TYPE } from '../../temporal/job-schedules.ts';
import { startWorkflow } from '../shared/start-workflow.ts';
import { signJob } from './job-document.ts';
import { withUser } from './job-values.ts';
import type { PreparedJob } from './send-job.ts';

/** Starts a job for the caller, signed if the cluster requires that. */
export async function startJob(
  { client, cluster }: Temporal,
  { document, source }: PreparedJob,
  { id, sign }: { id: string; sign?: boolean | undefined },
): Promise<WorkflowHandleWithFirstExecutionRunId> {
  const isSigned = Boolean(sign || cluster.requireSubmitter);
  // Unless it is signed now, a retry keeps its user, and a signed document must stay unchanged.
  const withOwner = !isSigned && (document.retryOf || document.submitter) ? document : await withUser(document, cluster, isSigned);
  const sent = isSigned ? await signJob(withOwner, id, cluster) : withOwner;
  const staticSummary = jobSummary(document, { label: 'Tasks and logs', url: pageUrlInWebUi(cluster, 'job', { id }) });
  const startOptions = { staticSummary, ...(source ? { memo: { source } } : {}) };
  return await startWorkflow(client, JOB_WORKFLOW_TYPE, id, sent, startOptions).catch((error: Error) => {
    if (error.name !== 'WorkflowExecutionAlreadyStartedError') throw error;
    throw new Error(`a job with the id ${id} is running; see it with: feitian job watch ${shellWord(id)}`, { cause: error });
  });
}
