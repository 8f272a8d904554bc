/**
 * Pauses the workflows of a restored Temporal server, which has no workers yet.
 *
 * If a workflow task is scheduled but not started, Temporal's pause fails that task. The SDK cannot replay such a history, so the workflow would
 * never run again. A started task does no harm, and no second task can be scheduled while it runs. So each workflow gets a signal, which schedules a
 * task, and is paused while this process holds that task.
 */
import { randomUUID } from 'node:crypto';
import type { Client, WorkflowExecutionDescription } from '@temporalio/client';
import { ClusterError } from '../errors.ts';
import { ignoreNotFound, PAUSE_REASON, type Run } from '../temporal/paused-work.ts';
import { hasEnded, runStatus } from '../temporal/running-workflows.ts';

/** A signal that no workflow handles. */
const SIGNAL = 'feitianRestored';
/** Give up after this many empty polls of a minute each. A task that the backed-up cluster had started is redelivered within two minutes. */
const EMPTY_POLLS_MAX = 3;
const POLL_MS_MAX = 70_000;

/** gRPC status code. */
const UNIMPLEMENTED = 12;
/** temporal.api.enums.v1.WorkflowTaskFailedCause */
const CAUSE = { resetStickyTaskQueue: 13, pausedBeforeStart: 39 };

/** Pauses these workflows. @returns the runs that the server cannot pause. Errors: StartFailed. */
export async function pauseWorkflows(client: Client, workflows: readonly WorkflowExecutionDescription[]): Promise<Run[]> {
  const { workflowService } = client;
  const { namespace } = client.options;
  const unpausable: Run[] = [];
  /** Runs with a scheduled workflow task, by task queue and run id. */
  const waiting = new Map<string, Map<string, Run>>();
  for (const workflow of workflows) {
    const { workflowId, runId, taskQueue } = workflow;
    if (await isDelayed(client, workflow)) unpausable.push(workflow);
    else if (await scheduleTask(client, workflow))
      waiting.set(taskQueue, (waiting.get(taskQueue) ?? new Map()).set(runId, { workflowId, runId }));
    else if (!(await pause(client, workflow))) unpausable.push(workflow);
  }
  for (const [name, runs] of waiting) {
    for (let emptyPolls = 0; runs.size > 0 && emptyPolls < EMPTY_POLLS_MAX; ) {
      const { taskToken, workflowExecution } = await client.withDeadline(Date.now() + POLL_MS_MAX, () =>
        workflowService.pollWorkflowTaskQueue({ namespace, taskQueue: { name } }),
      );
      const run = runs.get(workflowExecution?.runId ?? '');
      // The task of any other workflow times out, and is then given to a worker.
      if (run) {
        runs.delete(run.runId);
        if (!(await pause(client, run))) unpausable.push(run);
        await workflowService.respondWorkflowTaskFailed({ namespace, taskToken, cause: CAUSE.resetStickyTaskQueue }).catch(() => {});
      } else if (!taskToken?.length) emptyPolls++;
    }
    unpausable.push(...runs.values());
  }
  return unpausable;
}

/** Temporal cannot pause a workflow that waits for its first task: after a start delay, for its cron time, or before a retry. */
async function isDelayed(client: Client, { workflowId, runId, startTime, executionTime }: WorkflowExecutionDescription): Promise<boolean> {
  if (!executionTime || executionTime <= startTime) return false;
  const { events } = await client.workflow.getHandle(workflowId, runId).fetchHistory();
  return !events?.some((event) => event.workflowTaskScheduledEventAttributes);
}

/** Signals the workflow, which schedules a task. False if there is no task to wait for, as when it retries a task, which leaves no history event. */
async function scheduleTask(client: Client, { workflowId, runId, raw }: WorkflowExecutionDescription): Promise<boolean> {
  if ((raw.pendingWorkflowTask?.attempt ?? 0) > 1) return false;
  const handle = client.workflow.getHandle(workflowId, runId);
  await client.workflowService
    .resetStickyTaskQueue({ namespace: client.options.namespace, execution: { workflowId, runId } })
    .catch(() => {});
  await handle.signal(SIGNAL).catch(ignoreNotFound);
  return Boolean((await handle.describe()).raw.pendingWorkflowTask);
}

/** @returns false if the server does not support pausing workflows */
async function pause(client: Client, { workflowId, runId }: Run): Promise<boolean> {
  const { workflowService } = client;
  const { namespace } = client.options;
  try {
    await workflowService.pauseWorkflowExecution({ namespace, workflowId, runId, reason: PAUSE_REASON, requestId: randomUUID() });
  } catch (error) {
    if ((error as { code?: number }).code === UNIMPLEMENTED) return false;
    // The workflow may have just timed out.
    if (hasEnded(await runStatus(client, workflowId, runId))) return true;
    throw error;
  }
  const { history } = await workflowService.getWorkflowExecutionHistoryReverse({
    namespace,
    execution: { workflowId, runId },
    maximumPageSize: 5,
  });
  if (history?.events?.some((event) => event.workflowTaskFailedEventAttributes?.cause === CAUSE.pausedBeforeStart))
    throw new ClusterError('StartFailed', `the workflow ${workflowId} changed while it was paused; run the same restore again`);
  return true;
}
