/**
 * A Temporal client that refuses what a principal may not do, and lists only what it may see. It wraps the gRPC methods, because the SDK's own
 * interceptors miss histories, lists, most calls on schedules, and direct uses of `workflowService`.
 */
import { Client, type WorkflowService } from '@temporalio/client';
import type { Principal } from '../../workflows/rights/needs.ts';
import { CONTROL, ignoreNotFound, type Report, SEE, WorkflowAccess } from './workflow-access.ts';

type Method<Name extends keyof WorkflowService> = WorkflowService[Name] extends (request: infer Request) => Promise<infer Response>
  ? (request: Request, send: () => Promise<Response>) => Promise<Response>
  : never;
type Guards = { [Name in keyof WorkflowService]?: Method<Name> };
type AnyGuard = (request: unknown, send: () => Promise<unknown>) => Promise<unknown>;

/** Values of Temporal's `WorkflowIdConflictPolicy` and `WorkflowIdReusePolicy`. */
const [CONFLICT_FAIL, REUSE_TERMINATE_IF_RUNNING] = [1, 4];

export function guardClient(client: Client, principal: Principal, report: Report): Client {
  const access = new WorkflowAccess(client, principal, report);
  const guards = createGuards(access, principal) as Record<string, AnyGuard | undefined>;
  const service = client.workflowService as unknown as Record<string, (request: unknown) => Promise<unknown>>;
  const guarded = (name: string) => async (request: unknown) => {
    const guard = guards[name];
    const send = () => service[name]!(request);
    if (guard) return await guard(request, send);
    access.assertAdministrator(`call ${name}`);
    return await send();
  };
  const workflowService = new Proxy(service, {
    get: (_, name: string) => (typeof service[name] === 'function' ? guarded(name) : service[name]),
  });
  const connection = Object.create(client.connection, { workflowService: { value: workflowService } });
  return new Client({ connection, namespace: client.options.namespace, identity: client.options.identity });
}

function createGuards(access: WorkflowAccess, principal: Principal): Guards {
  return {
    async startWorkflowExecution(request, send) {
      const { workflowId, workflowIdConflictPolicy: onConflict, workflowIdReusePolicy: onReuse } = request;
      const takesOver = (onConflict ?? 0) > CONFLICT_FAIL || onReuse === REUSE_TERMINATE_IF_RUNNING;
      // A member must not reuse the id of another team's ended job either, since that would hide the job from its team.
      if (takesOver || principal.areJobsChecked)
        await access.assertOnRun('reuse the id', takesOver ? CONTROL : SEE, { workflowId }).catch(ignoreNotFound);
      await access.assertMayStart('start', workflowId!, request);
      const response = await send();
      access.created.workflows.add(workflowId);
      return response;
    },
    describeWorkflowExecution: ({ execution }, send) => access.assertOnRun('see', SEE, execution).then(send),
    getWorkflowExecutionHistory: ({ execution }, send) => access.assertOnRun('see', SEE, execution).then(send),
    queryWorkflow: ({ execution, query }, send) =>
      access.assertOnRun('see', { kind: 'query', name: query!.queryType! }, execution).then(send),
    updateWorkflowExecution: ({ workflowExecution, request }, send) =>
      access.assertOnRun(request!.input!.name!, { kind: 'update', name: request!.input!.name! }, workflowExecution).then(send),
    pollWorkflowExecutionUpdate: ({ updateRef }, send) => access.assertOnRun('see', SEE, updateRef!.workflowExecution).then(send),
    signalWorkflowExecution: ({ workflowExecution, signalName }, send) =>
      access.assertOnRun('signal', { kind: 'signal', name: signalName! }, workflowExecution).then(send),
    requestCancelWorkflowExecution: ({ workflowExecution }, send) => access.assertOnRun('cancel', CONTROL, workflowExecution).then(send),
    terminateWorkflowExecution: ({ workflowExecution }, send) => access.assertOnRun('terminate', CONTROL, workflowExecution).then(send),
    unpauseWorkflowExecution: ({ workflowId, runId }, send) => access.assertOnRun('unpause', CONTROL, { workflowId, runId }).then(send),
    async listWorkflowExecutions(_, send) {
      const page = await send();
      page.executions = await filter(page.executions, (each) => access.seesListed(each));
      return page;
    },

    async createSchedule({ scheduleId, schedule }, send) {
      await access.assertMayStart('schedule', scheduleId!, schedule?.action?.startWorkflow);
      const response = await send();
      access.created.schedules.add(scheduleId);
      return response;
    },
    async updateSchedule({ scheduleId, schedule }, send) {
      await access.assertOnSchedule('change', CONTROL, scheduleId!);
      await access.assertMayStart('schedule', scheduleId!, schedule?.action?.startWorkflow);
      access.created.schedules.add(scheduleId);
      return await send();
    },
    describeSchedule: ({ scheduleId }, send) => access.assertOnSchedule('see', SEE, scheduleId!).then(send),
    listScheduleMatchingTimes: ({ scheduleId }, send) => access.assertOnSchedule('see', SEE, scheduleId!).then(send),
    patchSchedule: ({ scheduleId }, send) => access.assertOnSchedule('control', CONTROL, scheduleId!).then(send),
    deleteSchedule: ({ scheduleId }, send) => access.assertOnSchedule('remove', CONTROL, scheduleId!).then(send),
    async listSchedules(_, send) {
      const page = await send();
      page.schedules = await filter(page.schedules, ({ scheduleId }) => access.seesSchedule(scheduleId!));
      return page;
    },

    describeTaskQueue: (_, send) => send(),
    describeWorkerDeployment: ({ deploymentName }, send) => access.assertOnDeployment('see', SEE, deploymentName!).then(send),
    describeWorkerDeploymentVersion: ({ deploymentVersion }, send) =>
      access.assertOnDeployment('see', SEE, deploymentVersion!.deploymentName!).then(send),
    setWorkerDeploymentCurrentVersion: ({ deploymentName }, send) =>
      access.assertOnDeployment('deploy', CONTROL, deploymentName!).then(send),
  };
}

async function filter<Item>(items: readonly Item[], isKept: (item: Item) => Promise<boolean>): Promise<Item[]> {
  const kept: Item[] = [];
  for (const item of items) if (await isKept(item)) kept.push(item);
  return kept;
}
