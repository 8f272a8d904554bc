/** Reads the overview of an ended job from the end of its history. That needs no worker, and no replay. */

import type { WorkflowHandle } from '@temporalio/client';
import type { PackedOverview } from '../../activities/fuxi/clean-up/pack-overview.ts';
import { unpackOverview } from '../../activities/fuxi/clean-up/pack-overview.ts';
import type { JobOverview, JobProgress } from '../../services/fuxi/progress-contract.ts';
import { decode } from './find-runs.ts';
import { lastProgress } from './follow-workflow.ts';

/** Temporal counts the batches in which it has written the events. */
const LAST_BATCHES = 4;

/** Undefined if the job was terminated, or took the earlier path (workflows/fuxi/earlier). */
export async function storedOverview(
  { client: { workflowService, options }, workflowId }: WorkflowHandle,
  runId: string,
): Promise<JobOverview | undefined> {
  const request = { namespace: options.namespace, execution: { workflowId, runId }, maximumPageSize: LAST_BATCHES };
  const page = await workflowService.getWorkflowExecutionHistoryReverse(request).catch(() => undefined);
  for (const event of page?.history?.events ?? []) {
    const result = event.markerRecordedEventAttributes?.details?.result ?? event.activityTaskCompletedEventAttributes?.result;
    const value = decode(result?.payloads?.[0]) as PackedOverview | undefined;
    if (value?.packedOverview) return unpackOverview(value);
  }
  return undefined;
}

/** The progress of a job that has ended. */
export async function finalProgress(handle: WorkflowHandle, knownRunId?: string): Promise<JobProgress | undefined> {
  const runId = knownRunId ?? (await handle.describe().catch(() => undefined))?.runId;
  return (runId && (await storedOverview(handle, runId))?.progress) || lastProgress(handle);
}
