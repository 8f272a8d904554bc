/** What each gRPC method that `feitian` uses needs. A guard checks a request, sends it, and may filter the response. */
import type { HealthService, OperatorService, WorkflowService } from '@temporalio/client';
import { CONTROL, SEE, type WorkflowAccess } from './workflow-access.ts';

type Services = WorkflowService & OperatorService & HealthService;
type Guard<Method> = Method extends (request: infer Request) => Promise<infer Response>
  ? (request: Request, send: () => Promise<Response>) => Promise<Partial<Response>>
  : never;
export type Guards = { [Name in keyof Services]?: Guard<Services[Name]> };
export type AnyGuard = (request: unknown, send: () => Promise<unknown>) => Promise<unknown>;

export function createGuards(access: WorkflowAccess) {
  return {
    async startWorkflowExecution(request, send) {
      const { workflowId } = request;
      await access.assertMayUseId(request);
      await access.assertMayStart('start', workflowId!, request);
      const response = await send();
      access.created.workflows.add(workflowId);
      return response;
    },
    describeWorkflowExecution: ({ execution }, send) => access.assertOnRun('see', SEE, execution).then(send),
    getWorkflowExecutionHistory: ({ execution }, send) => access.assertOnRun('see', SEE, execution).then(send),
    getWorkflowExecutionHistoryReverse: ({ execution }, send) => access.assertOnRun('see', SEE, execution).then(send),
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
    describeWorkerDeployment: ({ deploymentName }, send) => access.assertOnQueue('see', SEE, deploymentName!).then(send),
    describeWorkerDeploymentVersion: ({ deploymentVersion }, send) =>
      access.assertOnQueue('see', SEE, deploymentVersion!.deploymentName!).then(send),
    setWorkerDeploymentCurrentVersion: ({ deploymentName }, send) => access.assertOnQueue('deploy', CONTROL, deploymentName!).then(send),
  } satisfies Guards;
}

async function filter<Item>(items: readonly Item[], isKept: (item: Item) => Promise<boolean>): Promise<Item[]> {
  const kept: Item[] = [];
  for (const item of items) if (await isKept(item)) kept.push(item);
  return kept;
}
