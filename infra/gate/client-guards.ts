/** The methods for clients that others than the administrator may call. They add to the guards that `feitian` applies where there is no gate. */
import type { temporal } from '@temporalio/proto';
import { FEITIAN_QUEUE } from '../../services/fuxi/contract.ts';
import { isClusterSignal } from '../../workflows/rights/decide.ts';
import { isAdministrator } from '../../workflows/rights/needs.ts';
import { workflowOf } from '../temporal/find-runs.ts';
import { createGuards, type Guards } from '../temporal/guards.ts';
import { CONTROL, ignoreNotFound, SEE, START } from '../temporal/workflow-access.ts';
import type { GateCall } from './call.ts';
import { scheduleGuards } from './schedule-guards.ts';
import { scopeQuery } from './scope-query.ts';
import { authorOfStart, refuseReservedId, stampOrRefuse } from './starts.ts';
import { addSummary, withJobSummary } from './summaries.ts';
import { FOREIGN_TOKEN, unwrapToken, wrapPageToken } from './tokens.ts';

type StartRequest = temporal.api.workflowservice.v1.IStartWorkflowExecutionRequest;
type HistoryRequest = temporal.api.workflowservice.v1.IGetWorkflowExecutionHistoryRequest;
type Namespace = temporal.api.workflowservice.v1.IDescribeNamespaceResponse;

/** Features that SDKs and the Web UI use if the namespace has them, but that the gate has no rules for. */
const FEATURES_OFF = {
  eagerWorkflowStart: false,
  workerHeartbeats: false,
  workerCommands: false,
  standaloneActivities: false,
  standaloneNexusOperation: false,
  workflowTaskCompletionPagination: false,
};

const open = <Response>(_: unknown, send: () => Promise<Response>): Promise<Response> => send();

export function clientGuards(call: GateCall): Guards {
  const { caller, access, runs, namespace } = call;
  const shared = createGuards(access);

  /** A callback would make Temporal send a request to any address. */
  function refuseCallbacks(request: Pick<StartRequest, 'completionCallbacks'> | null | undefined): void {
    if (request?.completionCallbacks?.length) access.assertAdministrator('add a callback');
  }

  async function admitStart(request: StartRequest): Promise<void> {
    refuseCallbacks(request);
    // The task would come with the answer, and so past the guards for workers.
    request.requestEagerExecution = false;
    request.timeSkippingStatePropagation = null; // only for Temporal's own use
    const author = await authorOfStart(call, request);
    stampOrRefuse(call, author, request);
    refuseReservedId(call, author, request);
    addSummary(request);
    const asAuthor = call.accessOf(author);
    await asAuthor.assertMayUseId(request);
    await asAuthor.assertMayStart('start', request.workflowId!, request);
  }

  /** A message that comes with a start goes to the new workflow, or to the one that has its id. */
  async function admitMessage(kind: 'signal' | 'update', name: string, start: StartRequest): Promise<void> {
    access.assertOn(`${kind} ${start.workflowId}`, { kind, name }, workflowOf(start));
    await access.assertOnRun(kind, { kind, name }, { workflowId: start.workflowId }).catch(ignoreNotFound);
  }

  async function readHistory<Page extends { nextPageToken: Uint8Array }>(
    request: HistoryRequest,
    send: () => Promise<Page>,
  ): Promise<Page> {
    const { execution, nextPageToken } = request;
    await access.assertOnRun('see', SEE, execution);
    if (nextPageToken?.length)
      request.nextPageToken = unwrapToken(call.secret, 'page', nextPageToken)?.token ?? access.refuse('read this page', FOREIGN_TOKEN);
    return wrapPageToken(call.secret, await send());
  }

  const scoped = <Response>(request: { query?: string | null }, send: () => Promise<Response>): Promise<Response> => {
    request.query = scopeQuery(caller, call.keys.owners, request.query ?? '');
    return send();
  };
  /** The Web UI asks for these on its pages. */
  const emptyForUsers = async <Response>(_: unknown, send: () => Promise<Response>): Promise<Partial<Response>> =>
    isAdministrator(caller) ? send() : {};

  return {
    ...shared,
    ...scheduleGuards(call, shared),
    check: open,
    getSystemInfo: open,
    getClusterInfo: open,
    getSearchAttributes: open,
    listSearchAttributes: open,
    describeNamespace: (request, send) => {
      Object.assign(request, { namespace, id: '' });
      return send().then(withoutFeatures);
    },
    async listNamespaces(_, send) {
      const { namespaces, nextPageToken } = await send();
      return {
        namespaces: namespaces.filter(({ namespaceInfo }) => namespaceInfo?.name === namespace).map(withoutFeatures),
        nextPageToken,
      };
    },
    listWorkflowExecutions: scoped,
    countWorkflowExecutions: scoped,
    listWorkers: emptyForUsers,
    countWorkers: emptyForUsers,
    async describeTaskQueue({ taskQueue }, send) {
      if (taskQueue?.name !== FEITIAN_QUEUE) await access.assertOnQueue('see', SEE, taskQueue?.name ?? '');
      return await send();
    },

    async startWorkflowExecution(request, send) {
      await admitStart(request);
      const response = await send();
      if (response.started) runs.remember({ workflowId: request.workflowId, runId: response.runId }, request);
      return response;
    },
    async describeWorkflowExecution(request, send) {
      return await withJobSummary(runs, await shared.describeWorkflowExecution(request, send));
    },
    async signalWithStartWorkflowExecution(request, send) {
      await admitMessage('signal', request.signalName!, request);
      if (isClusterSignal(request.signalName!))
        access.refuse(`signal ${request.workflowId}`, "Feitian's workflows use this signal name; choose another");
      return await admitStart(request).then(send);
    },
    async executeMultiOperation({ operations }, send) {
      const [start, update] = [operations?.[0]?.startWorkflow, operations?.[1]?.updateWorkflow];
      if (!start || !update || operations!.length > 2 || update.workflowExecution?.workflowId !== start.workflowId)
        return access.refuse('combine these operations', 'the gate knows only Update-with-Start');
      operations!.splice(
        0,
        2,
        { startWorkflow: Object.assign(start, { namespace }) },
        { updateWorkflow: Object.assign(update, { namespace }) },
      );
      refuseCallbacks(update.request);
      await admitMessage('update', update.request?.input?.name ?? '', start);
      return await admitStart(start).then(send);
    },
    updateWorkflowExecution(request, send) {
      refuseCallbacks(request.request);
      return shared.updateWorkflowExecution(request, send);
    },
    async signalWorkflowExecution(request, send) {
      // Between the check and the call, the id could pass from a team's own workflow to one of Feitian's, which trusts its signals.
      if (isClusterSignal(request.signalName!)) request.workflowExecution = await runs.pin(request.workflowExecution);
      return await shared.signalWorkflowExecution(request, send);
    },
    getWorkflowExecutionHistory: readHistory,
    getWorkflowExecutionHistoryReverse: readHistory,
    requestCancelWorkflowExecution(request, send) {
      // With the id of a first run, Temporal cancels the current run, whichever the request names.
      if (request.firstExecutionRunId) request.workflowExecution = { workflowId: request.workflowExecution?.workflowId };
      return shared.requestCancelWorkflowExecution(request, send);
    },
    pauseWorkflowExecution: ({ workflowId, runId }, send) => access.assertOnRun('pause', CONTROL, { workflowId, runId }).then(send),
    async resetWorkflowExecution({ workflowExecution, postResetOperations }, send) {
      if (postResetOperations?.length) access.assertAdministrator('add operations to a reset');
      // A reset ends the current run with this id, and does the work of the named one again.
      await access.assertOnRun('reset', CONTROL, { workflowId: workflowExecution?.workflowId });
      if (!isAdministrator(caller)) access.assertOn(`reset ${workflowExecution?.workflowId}`, START, await runs.find(workflowExecution));
      return await send();
    },
  };
}

function withoutFeatures<Described extends Namespace>(described: Described): Described {
  Object.assign(described.namespaceInfo?.capabilities ?? {}, FEATURES_OFF);
  return described;
}
