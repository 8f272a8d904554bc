/** Runs the jobs that ask the sources of mirrors for their tables. A plan goes on without the sources that don't answer. */

import {
  CancellationScope,
  ChildWorkflowCancellationType,
  executeChild,
  isCancellation,
  ParentClosePolicy,
  rootCause,
  workflowInfo,
} from '@temporalio/workflow';
import type { ProbeOutcome, SourceProbe } from '../../services/fuxi/repository-contract.ts';
import { fuxiJob } from './fuxi-job.ts';

/** `job plan` and `job apply` wait for a minute in all. */
const PROBE_SECONDS_MAX = 30;

export const probeSources = (probes: readonly SourceProbe[]): Promise<ProbeOutcome[]> => Promise.all(probes.map(probeSource));

/** A slow job is cancelled, since one that fails would notify its team. */
async function probeSource({ document, ...mirror }: SourceProbe, index: number): Promise<ProbeOutcome> {
  if (!document) return mirror;
  const workflowId = `${workflowInfo().workflowId}/probe-${index + 1}`;
  try {
    await CancellationScope.withTimeout(PROBE_SECONDS_MAX * 1_000, () =>
      executeChild(fuxiJob, {
        workflowId,
        args: [document],
        cancellationType: ChildWorkflowCancellationType.TRY_CANCEL,
        parentClosePolicy: ParentClosePolicy.REQUEST_CANCEL,
        staticSummary: `list the tables that ${mirror.job} would copy`,
      }),
    );
    return { ...mirror, workflowId };
  } catch (error) {
    if (CancellationScope.current().consideredCancelled) throw error;
    const timedOut = `there was no answer within ${PROBE_SECONDS_MAX} s; the source may be down, or no slot or node was free`;
    return { ...mirror, whyUnread: isCancellation(error) ? timedOut : rootCause(error) };
  }
}
