/** The methods for a team's own workers. They get tasks only from their own task queues, and answer only for those. */
import type { temporal } from '@temporalio/proto';
import type { Guards } from '../temporal/guards.ts';
import { SERVE } from '../temporal/workflow-access.ts';
import type { GateCall } from './call.ts';
import { admitCommands } from './commands.ts';
import { FOREIGN_TOKEN, type Task, unwrapToken, wrapPageToken, wrapToken } from './tokens.ts';

type Poll = temporal.api.workflowservice.v1.IPollWorkflowTaskQueueRequest;
type Completion = temporal.api.workflowservice.v1.IRespondWorkflowTaskCompletedRequest;
type Polled = Pick<temporal.api.workflowservice.v1.IPollWorkflowTaskQueueResponse, 'taskToken' | 'nextPageToken' | 'workflowExecution'>;
type Versioned = Pick<Poll, 'deploymentOptions' | 'workerVersionCapabilities' | 'workerControlTaskQueue'> & Pick<Completion, 'deployment'>;

/** The value in Temporal's `TaskQueueKind`. */
const STICKY = 2;

/** A worker chooses the name of its sticky queue, and histories show those of Feitian's workers. So the name is put below the normal queue's. */
const stickyQueue = (normalName: string, name: string | null | undefined) => ({ name: `${normalName}:${name}`, kind: STICKY, normalName });

export function workerGuards(call: GateCall): Guards {
  const { access, runs, secret } = call;

  async function admitWorker(taskQueue: string, request: Versioned): Promise<void> {
    await access.assertOnQueue('serve the task queue', SERVE, taskQueue);
    const { deploymentOptions, workerVersionCapabilities, deployment } = request;
    for (const name of [deploymentOptions?.deploymentName, workerVersionCapabilities?.deploymentSeriesName, deployment?.seriesName])
      if (name) await access.assertOnQueue('join the deployment', SERVE, name);
    request.workerControlTaskQueue = '';
  }

  function wrap(taskQueue: string, polled: Polled | null | undefined): void {
    if (!polled?.taskToken?.length) return;
    const { workflowId, runId } = polled.workflowExecution ?? {};
    wrapPageToken(secret, polled);
    polled.taskToken = wrapToken(secret, 'task', { taskQueue, workflowId: workflowId ?? '', runId: runId ?? '' }, polled.taskToken);
  }

  async function unwrap(request: Pick<Completion, 'taskToken'> & Versioned): Promise<Task> {
    const opened = unwrapToken(secret, 'task', request.taskToken!);
    if (!opened) return access.refuse('answer for this task', FOREIGN_TOKEN);
    await admitWorker(opened.subject.taskQueue, request);
    request.taskToken = opened.token;
    return opened.subject;
  }

  async function poll<Response extends Polled>(request: Poll, send: () => Promise<Response>): Promise<Response> {
    const { name, kind, normalName } = request.taskQueue ?? {};
    const taskQueue = (kind === STICKY ? normalName : name) ?? '';
    await admitWorker(taskQueue, request);
    // A session names a sticky queue of its own, which could be that of another team's worker.
    if (request.sessionOptions) access.assertAdministrator('use worker sessions');
    request.taskQueue = kind === STICKY ? stickyQueue(taskQueue, name) : { name: taskQueue };
    const response = await send();
    wrap(taskQueue, response);
    return response;
  }

  const byToken = <Response>(request: Pick<Completion, 'taskToken'>, send: () => Promise<Response>): Promise<Response> =>
    unwrap(request).then(send);

  async function byId<Response>(request: temporal.api.common.v1.IWorkflowExecution, send: () => Promise<Response>): Promise<Response> {
    const execution = await runs.pin(request);
    await assertServes(execution);
    Object.assign(request, execution);
    return await send();
  }

  async function assertServes(execution: Polled['workflowExecution']): Promise<void> {
    access.assertOn(`answer for ${execution?.workflowId}`, SERVE, await runs.find(execution));
  }

  return {
    pollWorkflowTaskQueue: poll,
    pollActivityTaskQueue: poll,
    async respondWorkflowTaskCompleted(request, send) {
      const task = await unwrap(request);
      const { stickyAttributes: sticky } = request;
      if (sticky?.workerTaskQueue) sticky.workerTaskQueue = stickyQueue(task.taskQueue, sticky.workerTaskQueue.name);
      await admitCommands(call, task, request);
      const response = await send();
      for (const each of [response.workflowTask, ...response.activityTasks]) wrap(task.taskQueue, each);
      return response;
    },
    respondWorkflowTaskFailed: byToken,
    respondQueryTaskCompleted: byToken,
    recordActivityTaskHeartbeat: byToken,
    respondActivityTaskCompleted: byToken,
    respondActivityTaskFailed: byToken,
    respondActivityTaskCanceled: byToken,
    recordActivityTaskHeartbeatById: byId,
    respondActivityTaskCompletedById: byId,
    respondActivityTaskFailedById: byId,
    respondActivityTaskCanceledById: byId,
    resetStickyTaskQueue: ({ execution }, send) => assertServes(execution).then(send),
    async shutdownWorker(request, send) {
      // Older SDKs name only the sticky queue. The call is a hint, without which that queue's tasks move after a timeout.
      if (!request.taskQueue) return {};
      await admitWorker(request.taskQueue, {});
      request.stickyTaskQueue &&= stickyQueue(request.taskQueue, request.stickyTaskQueue).name;
      request.workerHeartbeat = null;
      return await send();
    },
  };
}
