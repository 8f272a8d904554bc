import type { WorkflowHandleWithFirstExecutionRunId } from '@temporalio/client';
import type { Temporal } from '../../connect/temporal.ts';
import { submitJob } from '../../operations/submit-job.ts';
import { signJob } from './job-document.ts';
import { withUser } from './job-values.ts';
import type { PreparedJob } from './send-job.ts';

/** Starts a job for the caller, signed if the cluster requires that. */
export async function startJob(
  { client, cluster }: Temporal,
  { document, source, rerunOf }: PreparedJob,
  { id, sign }: { id: string; sign?: boolean | undefined },
): Promise<WorkflowHandleWithFirstExecutionRunId> {
  const isSigned = Boolean(sign || cluster.requireSubmitter);
  // Unless it is signed now, a retry keeps its user, and a signed document must stay unchanged.
  const withOwner = !isSigned && (document.retryOf || document.submitter) ? document : await withUser(document, cluster, isSigned);
  const sent = isSigned ? await signJob(withOwner, id, cluster) : withOwner;
  return await submitJob({ client, cluster }, id, sent, { source, rerunOf });
}
