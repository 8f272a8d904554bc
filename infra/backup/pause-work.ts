/**
 * Pauses the schedules and workflows of a restored Temporal server before any worker sees them. The original cluster has moved on since the backup,
 * and may still run. The external side effects of its jobs, such as sending mail, must not be repeated in the copy unless an operator asks for it.
 */

import { randomUUID } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import type { Client, WorkflowExecutionDescription, WorkflowExecutionInfo } from '@temporalio/client';
import { BACKUP_WORKFLOW } from '../../services/backup/contract.ts';
import { MAINTENANCE_WORKFLOW } from '../../services/ecs/work-contract.ts';
import { UPGRADE_WORKFLOW } from '../../services/hosts/upgrade-contract.ts';
import { OSS_WORKFLOWS } from '../../services/oss/work-contract.ts';
import { OTS_WORKFLOWS } from '../../services/ots/work-contract.ts';
import { PANGU_WORKFLOWS } from '../../services/pangu/work-contract.ts';
import { REMEDY_WORKFLOW_TYPE } from '../../services/shennong/remedy-contract.ts';
import { ClusterError } from '../errors.ts';
import { ignoreNotFound, PAUSE_REASON, type PausedWork, pausedWork, type Run, TERMINATION_REASON } from '../temporal/paused-work.ts';
import { OPEN_WORKFLOWS_QUERY } from '../temporal/running-workflows.ts';
import { pauseWorkflows } from './pause-workflows.ts';

/** Workflow types that keep running: they change no user data and have no external effects. A paused repair would also block the next one. */
const CONTINUED: readonly string[] = [...Object.values(PANGU_WORKFLOWS), OSS_WORKFLOWS.compact, OTS_WORKFLOWS.addIndex];
/** Workflow types that concern the original's state or its backups. The copy starts its own when it needs them. */
const TERMINATED: string[] = [
  BACKUP_WORKFLOW,
  UPGRADE_WORKFLOW,
  MAINTENANCE_WORKFLOW,
  REMEDY_WORKFLOW_TYPE,
  OSS_WORKFLOWS.lifecycle,
  OTS_WORKFLOWS.expire,
];

/** Type of the marker workflow of `untilListsAreCurrent`. No worker implements it. */
const MARKER = 'restoreMarker';
const VISIBILITY_TIMEOUT_MS = 120_000;
/** gRPC status code. */
const NOT_FOUND = 5;

export interface PauseOutcome extends PausedWork {
  /** Ids of the workflows that were terminated instead, because Temporal could not pause them. */
  unpausable: string[];
}

/**
 * Pauses everything. `startedAtMs` is the server's start: its schedules begin to catch up at once, so runs that they started since are deleted.
 * A server with several shards needs its own `awaitLists`.
 */
export async function pauseWork(
  client: Client,
  startedAtMs: number,
  awaitLists: (client: Client) => Promise<void> = untilListsAreCurrent,
): Promise<PauseOutcome> {
  const unpausable: string[] = [];
  const seen = new Set<string>();
  // The server may have been starting a child workflow or a scheduled run, so repeat until nothing new appears.
  for (let previousCount = -1; previousCount < seen.size; ) {
    previousCount = seen.size;
    await awaitLists(client);
    for (const { scheduleId } of await toArray(client.schedule.list())) {
      if (seen.has(scheduleId)) continue;
      seen.add(scheduleId);
      await pauseSchedule(client, scheduleId);
    }
    const running: WorkflowExecutionDescription[] = [];
    for (const workflow of await toArray(client.workflow.list({ query: OPEN_WORKFLOWS_QUERY }))) {
      if (seen.has(workflow.runId) || workflow.type === MARKER) continue;
      seen.add(workflow.runId);
      const toPause = await triageWorkflow(client, workflow, startedAtMs);
      if (toPause) running.push(toPause);
    }
    for (const { workflowId, runId } of await pauseWorkflows(client, running)) {
      await client.workflow.getHandle(workflowId, runId).terminate(TERMINATION_REASON).catch(ignoreNotFound);
      unpausable.push(workflowId);
    }
  }
  return { ...(await pausedWork(client)), unpausable };
}

/** Recreates the schedule, paused. A plain pause would keep the runs buffered behind a running workflow, and start them on resume. */
async function pauseSchedule(client: Client, scheduleId: string): Promise<void> {
  const { namespace } = client.options;
  const definition = await pausedDefinition(client, scheduleId);
  if (!definition) return;
  await client.workflowService.deleteSchedule({ namespace, scheduleId });
  await client.workflowService.createSchedule({ ...definition, namespace });
}

export type ScheduleDefinition = Parameters<Client['workflowService']['createSchedule']>[0];

/** The request that creates a paused copy of a schedule. One that a user had paused keeps its note, so it is not resumed with the others. */
export async function pausedDefinition(
  { workflowService, options: { namespace } }: Client,
  scheduleId: string,
): Promise<ScheduleDefinition | undefined> {
  const described = await workflowService.describeSchedule({ namespace, scheduleId }).catch((error) => {
    if (error.code !== NOT_FOUND) throw error; // it was removed just before the backup
  });
  if (!described?.schedule) return undefined;
  const { schedule, memo, searchAttributes } = described;
  if (!schedule.state?.paused) schedule.state = { ...schedule.state, paused: true, notes: PAUSE_REASON };
  const action = schedule.action?.startWorkflow;
  const document = action?.workflowType?.name === BACKUP_WORKFLOW ? action.input?.payloads?.[0] : undefined;
  // Drop `takeOver` from a backup schedule: only a person may let the restored copy claim the original's backup store.
  if (document) document.data = Buffer.from(JSON.stringify({ ...JSON.parse(Buffer.from(document.data!).toString()), takeOver: undefined }));
  return { scheduleId, schedule, memo, searchAttributes, requestId: randomUUID() };
}

/** Whether a restored cluster starts workflows of this type by itself when it needs them. */
export const isHousekeeping = (type: string): boolean => [...CONTINUED, ...TERMINATED, MARKER].includes(type);

export const isCatchUpRun = ({ startTime, searchAttributes }: Omit<WorkflowExecutionInfo, 'raw'>, startedAtMs: number): boolean =>
  startTime.getTime() >= startedAtMs && Boolean(searchAttributes.TemporalScheduledById);

/** Terminates or deletes the workflow if the copy does not need it. @returns the workflow, if it must be paused */
async function triageWorkflow(
  client: Client,
  { workflowId, runId, type }: WorkflowExecutionInfo,
  startedAtMs: number,
): Promise<WorkflowExecutionDescription | undefined> {
  if (CONTINUED.includes(type)) return undefined;
  const handle = client.workflow.getHandle(workflowId, runId);
  const description = await handle.describe().catch(ignoreNotFound);
  if (description?.status.name !== 'RUNNING') return undefined;
  // The backup workflow that saved this state keeps running: it finds that its backup is complete, and releases what it holds.
  if (type === BACKUP_WORKFLOW && description.raw.pendingActivities?.some(({ activityType }) => activityType?.name === 'saveParts'))
    return undefined;
  if (isCatchUpRun(description, startedAtMs)) await deleteWorkflow(client, description);
  else if (TERMINATED.includes(type)) await handle.terminate(TERMINATION_REASON).catch(ignoreNotFound);
  else return description;
  return undefined;
}

/** Temporal updates its visibility store from a queue for each shard. With one shard, all earlier changes are listed once a new workflow is. */
export async function untilListsAreCurrent(client: Client): Promise<void> {
  const workflowId = `restore-${randomUUID()}`;
  const { firstExecutionRunId: runId } = await client.workflow.start(MARKER, { workflowId, taskQueue: workflowId });
  const untilMs = performance.now() + VISIBILITY_TIMEOUT_MS;
  do {
    if (performance.now() > untilMs) throw new ClusterError('StartFailed', 'Temporal does not list its workflows; run the restore again');
    await delay(100);
  } while ((await client.workflow.count(`WorkflowId = '${workflowId}'`)).count === 0);
  await deleteWorkflow(client, { workflowId, runId });
}

async function deleteWorkflow(client: Client, { workflowId, runId }: Run): Promise<void> {
  // Terminate the workflow first, because Temporal deletes it only later, in the background.
  await client.workflow.getHandle(workflowId, runId).terminate(TERMINATION_REASON).catch(ignoreNotFound);
  await client.workflowService.deleteWorkflowExecution({ namespace: client.options.namespace, workflowExecution: { workflowId, runId } });
}

async function toArray<T>(items: AsyncIterable<T>): Promise<T[]> {
  const found: T[] = [];
  for await (const item of items) found.push(item);
  return found;
}
