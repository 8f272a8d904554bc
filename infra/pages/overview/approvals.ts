/**
 * The pipelines that wait for an approval. A `condition` leaves no trace in a history, so these are the workflows that have nothing running, and a
 * handler for an update or a signal.
 */

import type { WorkflowExecutionInfo, WorkflowHandle } from '@temporalio/client';
import { tsToMs } from '@temporalio/common';
import type { temporal } from '@temporalio/proto';
import { GenerationCache } from '../../../services/base/generation-cache.ts';
import { pageUrl } from '../../../services/base/page-links.ts';
import { FEITIAN_QUEUE } from '../../../services/fuxi/contract.ts';
import { PIPELINE_MEMO } from '../../../services/fuxi/core/job-master/pipelines.ts';
import { workflowRunUrl } from '../../connect/temporal.ts';
import { tryQuery } from '../../temporal/follow-workflow.ts';
import { OPEN_WORKFLOWS_QUERY } from '../../temporal/running-workflows.ts';
import { formatTime } from '../../terminal/units.ts';
import type { Viewer } from '../contract.ts';
import type { Content } from '../html.ts';
import { heading, hint, LIVE, link, prose, table } from '../widgets.ts';

const PIPELINES_MAX = 100;

interface Wait {
  messages: string[];
  sinceMs: number;
  hasTimer: boolean;
}

/** By run and length of its history. */
const waits = new GenerationCache<Wait>(PIPELINES_MAX);

export async function renderApprovals(viewer: Viewer): Promise<Content> {
  const pipelines: WorkflowExecutionInfo[] = [];
  const query = `${OPEN_WORKFLOWS_QUERY} AND ParentWorkflowId IS NOT NULL AND TaskQueue != '${FEITIAN_QUEUE}'`;
  for await (const run of viewer.client.workflow.list({ query }))
    if (run.memo?.[PIPELINE_MEMO] && pipelines.push(run) === PIPELINES_MAX) break;
  const rows = (await Promise.all(pipelines.toReversed().map((run) => rowOf(viewer, run)))).filter((row) => row !== undefined);
  return [
    rows.length > 0 && [heading('Waiting for an approval'), table('Waiting for an approval', ['Pipeline', 'Since', 'Waits for', ''], rows)],
    pipelines.length === PIPELINES_MAX && hint(`Only the newest ${PIPELINES_MAX} running pipelines were checked for approvals.`),
    LIVE,
  ];
}

async function rowOf(
  { client, cluster }: Viewer,
  { workflowId, runId, parentExecution }: WorkflowExecutionInfo,
): Promise<Content[] | undefined> {
  const handle = client.workflow.getHandle(workflowId, runId);
  const { raw, status, historyLength } = await handle.describe();
  if (status.name !== 'RUNNING' || raw.pendingWorkflowTask || raw.pendingChildren?.length || raw.pendingActivities?.length)
    return undefined;
  const job = link(pageUrl('job', { id: parentExecution!.workflowId!, run: parentExecution!.runId! }), workflowId);
  const key = `${runId} ${historyLength}`;
  const wait = waits.get(key) ?? (await readWait(handle));
  if (!wait) return [job, undefined, prose('unknown, because its worker does not answer'), undefined];
  waits.set(key, wait);
  if (wait.messages.length === 0) return undefined;
  const ui = workflowRunUrl(cluster, workflowId, runId);
  return [
    job,
    formatTime(wait.sinceMs),
    prose([...wait.messages, ...(wait.hasTimer ? ['its timer'] : [])].join(', or ')),
    ui && link(ui, 'Answer in the Web UI'),
  ];
}

async function readWait(handle: WorkflowHandle): Promise<Wait | undefined> {
  const metadata = await tryQuery<temporal.api.sdk.v1.IWorkflowMetadata>(handle, '__temporal_workflow_metadata');
  if (!metadata) return undefined;
  const { updateDefinitions, signalDefinitions } = metadata.definition ?? {};
  const events = (await handle.fetchHistory()).events!;
  const started = events.filter((event) => event.timerStartedEventAttributes);
  const ended = events.filter((event) => event.timerFiredEventAttributes ?? event.timerCanceledEventAttributes);
  return {
    messages: [
      ...(updateDefinitions ?? []).map(({ name }) => `the update "${name}"`),
      ...(signalDefinitions ?? []).map(({ name }) => `the signal "${name}"`),
    ],
    sinceMs: tsToMs(events.at(-1)!.eventTime),
    hasTimer: started.length > ended.length,
  };
}
