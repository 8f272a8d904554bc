/**
 * Lists, resumes and terminates the schedules and workflows that the restore of a backup has paused. Temporal itself holds that state, so the Web UI
 * shows and changes it too. The pause reason distinguishes them from those that a user has paused.
 */

import { randomUUID } from 'node:crypto';
import type { Client } from '@temporalio/client';
import { stampOf } from './find-runs.ts';
import { OPEN_WORKFLOWS_QUERY } from './running-workflows.ts';

/** Reason for terminating a workflow during or after a restore. Such a job counts as cancelled, so no failure notification is sent. */
export const TERMINATION_REASON = 'not resumed after a restore';
export const PAUSE_REASON = 'paused by a restore, because the original cluster may still run it';

export interface Run {
  workflowId: string;
  runId: string;
}

export interface PausedWorkflow extends Run {
  type: string;
  /** Its descendants that are paused too. They are resumed and terminated with it. */
  children: Run[];
}

export interface PausedSchedule {
  scheduleId: string;
  workflowType: string;
}

export interface PausedWork {
  schedules: PausedSchedule[];
  workflows: PausedWorkflow[];
}

export async function pausedWork(client: Client): Promise<PausedWork> {
  const [schedules, workflows] = await Promise.all([pausedSchedules(client), pausedWorkflows(client)]);
  return { schedules, workflows };
}

/** Temporal's lists can lag, so each entry is checked with `describe`. */
async function pausedSchedules(client: Client): Promise<PausedSchedule[]> {
  const found: PausedSchedule[] = [];
  for await (const { scheduleId, state } of client.schedule.list()) {
    if (state.note !== PAUSE_REASON) continue;
    const description = await client.schedule.getHandle(scheduleId).describe().catch(ignoreNotFound);
    if (description && isPausedByRestore(description.state)) found.push({ scheduleId, workflowType: description.action.workflowType });
  }
  return found.sort((a, b) => (a.scheduleId < b.scheduleId ? -1 : 1));
}

export const isPausedByRestore = ({ paused, note }: { paused: boolean; note?: string }): boolean => paused && note === PAUSE_REASON;

export const pausedWorkflow = async (client: Client, id: string): Promise<PausedWorkflow | undefined> =>
  (await pausedWorkflows(client)).find(({ workflowId }) => workflowId === id);

async function pausedWorkflows(client: Client): Promise<PausedWorkflow[]> {
  const byRunId = new Map<string, Run & { type: string; parent: string | undefined }>();
  for await (const { workflowId, runId, type, status, parentExecution } of client.workflow.list({ query: OPEN_WORKFLOWS_QUERY })) {
    if (status.name !== 'PAUSED') continue;
    const description = await client.workflow.getHandle(workflowId, runId).describe().catch(ignoreNotFound);
    if (description?.status.name === 'PAUSED' && description.raw.workflowExtendedInfo?.pauseInfo?.reason === PAUSE_REASON)
      byRunId.set(runId, { workflowId, runId, type, parent: parentExecution?.runId ?? undefined });
  }
  const all = [...byRunId.values()];
  const descendantsOf = (parentRunId: string): Run[] =>
    all.filter(({ parent }) => parent === parentRunId).flatMap(({ workflowId, runId }) => [{ workflowId, runId }, ...descendantsOf(runId)]);
  return all
    .filter(({ parent }) => parent === undefined || !byRunId.has(parent))
    .map(({ workflowId, runId, type }) => ({ workflowId, runId, type, children: descendantsOf(runId) }))
    .sort((a, b) => (a.workflowId < b.workflowId ? -1 : 1));
}

/** Runs that were due during the pause are skipped. Unlike `unpause`, an update is timestamped, so `feitian health` won't report them. */
export async function resumeSchedule({ workflowService, options: { namespace } }: Client, scheduleId: string): Promise<void> {
  // Not through a handle, which would decode and encode the arguments of other clients' workflows.
  const { schedule } = await workflowService.describeSchedule({ namespace, scheduleId });
  const state = { ...schedule!.state, paused: false, notes: '' };
  await workflowService.updateSchedule({ namespace, scheduleId, schedule: { ...schedule, state }, requestId: randomUUID() });
}

/** The gate makes whoever updates a schedule its author. A member's schedule must not get the administrator's rights, so it is only unpaused. */
export async function resumeScheduleForItsAuthor(client: Client, scheduleId: string): Promise<void> {
  const { schedule } = await client.workflowService.describeSchedule({ namespace: client.options.namespace, scheduleId });
  const stamp = stampOf(schedule!.action?.startWorkflow);
  if (!stamp || (stamp.grant && stamp.name === 'user/admin')) await resumeSchedule(client, scheduleId);
  else await client.schedule.getHandle(scheduleId).unpause('resumed after a restore');
}

/** The parent comes last, so that an interrupted call can be repeated with its id. */
export async function resumeWorkflow({ workflowService, options: { namespace } }: Client, workflow: PausedWorkflow): Promise<void> {
  for (const { workflowId, runId } of [workflow, ...workflow.children].toReversed())
    await workflowService.unpauseWorkflowExecution({ namespace, workflowId, runId, requestId: randomUUID() });
}

/** Terminates instead of cancelling, because a cancellation would have to resume the workflow, whose pending activities would then start. */
export async function terminateWorkflow(client: Client, workflow: PausedWorkflow): Promise<void> {
  for (const { workflowId, runId } of [workflow, ...workflow.children].toReversed())
    await client.workflow.getHandle(workflowId, runId).terminate(TERMINATION_REASON).catch(ignoreNotFound);
}

/** Ignores not-found errors. Compares names instead of classes, because commands load the client only when they need it. */
export function ignoreNotFound(error: Error): undefined {
  if (error.name !== 'WorkflowNotFoundError' && error.name !== 'ScheduleNotFoundError') throw error;
}
