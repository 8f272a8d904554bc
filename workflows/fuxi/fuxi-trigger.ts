/**
 * Runs a job once for a new version of its input. The versions are read before the run and stored after it. So a change during the run leads to
 * another run, and no change is lost if this workflow is ended.
 */
import { ChildWorkflowFailure, executeChild, ParentClosePolicy, proxyActivities, workflowInfo } from '@temporalio/workflow';
import type { Activities } from '../../activities/index.ts';
import { jobSummary } from '../../services/fuxi/core/job-master/job-summary.ts';

const retry = { initialInterval: '1 second', maximumInterval: '15 seconds' } as const;
const { findInputChange } = proxyActivities<Activities>({ startToCloseTimeout: '10 minutes', heartbeatTimeout: '15 seconds', retry });
const { storeWatchedVersions } = proxyActivities<Activities>({ startToCloseTimeout: '15 seconds', retry });

export async function fuxiTrigger(document: { name: string }): Promise<void> {
  // A worker started this workflow because it saw a change, but an earlier trigger may have handled that change since.
  const change = await findInputChange.executeWithOptions({ summary: 'compare the versions of the inputs' }, [document]);
  if (!change) return;
  const { runId, memo = {} } = workflowInfo();
  await executeChild('fuxiJob', {
    workflowId: `${document.name}-${change.date}-${runId.slice(-6)}`,
    args: [{ ...document, date: change.date }],
    memo,
    parentClosePolicy: ParentClosePolicy.REQUEST_CANCEL,
    staticSummary: jobSummary(document),
  }).catch((error) => {
    // A failed job has notified its team, and would fail again on the same input. One that a person has ended must not start again.
    if (!(error instanceof ChildWorkflowFailure)) throw error;
  });
  await storeWatchedVersions.executeWithOptions({ summary: 'store the versions that the job ran for' }, [document.name, change.versions]);
}
