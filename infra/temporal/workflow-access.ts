/** Looks up the workflows and schedules that calls to Temporal name, and applies their declared rights (workflows/rights) to one principal. */

import { type Client, isGrpcServiceError } from '@temporalio/client';
import { defaultPayloadConverter, type Payload } from '@temporalio/common';
import { tryOr } from '../../services/base/errors.ts';
import { KuafuError } from '../../services/kuafu/contract.ts';
import { type Action, ADMINISTRATOR_ONLY, jobsIn, refusalOf, resourcesOf, type Workflow } from '../../workflows/rights/decide.ts';
import { isAdministrator, type Principal } from '../../workflows/rights/needs.ts';
import type { CommandReport } from '../connect/audit.ts';

type Optional<Fields> = { [Name in keyof Fields]?: Fields[Name] | null | undefined } | null | undefined;
type Named = Optional<{ name: string }>;
export type Execution = Optional<{ workflowId: string; runId: string }>;
/** The fields that a start request, the first event of a history and the action of a schedule share. */
type Start = Optional<{ workflowType: Named; taskQueue: Named; input: Optional<{ payloads: Payload[] }> }>;
type Listed = NonNullable<
  Optional<{
    execution: Execution;
    parentExecution: Execution;
    type: Named;
    searchAttributes: Optional<{ indexedFields: Record<string, Payload> }>;
  }>
>;

interface Run extends Workflow {
  parent: Execution;
}

/** Gets each refusal, and each allowed change. */
export type Report = (report: CommandReport) => void;

const GRPC_NOT_FOUND = 5;
const START: Action = { kind: 'start' };
export const SEE: Action = { kind: 'see' };
export const CONTROL: Action = { kind: 'control' };

export function ignoreNotFound(error: unknown): undefined {
  if (!isGrpcServiceError(error) || error.code !== GRPC_NOT_FOUND) throw error;
  return undefined;
}

const isReading = ({ kind }: Action): boolean => kind === 'see' || kind === 'query';

const decode = (payload: Payload | undefined): unknown => payload && tryOr(() => defaultPayloadConverter.fromPayload(payload), undefined);

const workflowOf = (start: Start): Workflow => ({
  type: start?.workflowType?.name ?? '',
  taskQueue: start?.taskQueue?.name ?? '',
  args: (start?.input?.payloads ?? []).map(decode),
});

/** The `assert…` methods throw PermissionDenied, or Temporal's own error for a workflow or schedule that does not exist. */
export class WorkflowAccess {
  /** What this client has started or scheduled. It may follow that, even if a document names another user. */
  readonly created = { workflows: new Set<unknown>(), schedules: new Set<unknown>() };
  readonly #client: Client;
  readonly #principal: Principal;
  readonly #runs = new Map<string, Run>();
  readonly #report: Report;
  readonly #isAdministrator: boolean;

  constructor(client: Client, principal: Principal, report: Report) {
    this.#client = client;
    this.#principal = principal;
    this.#report = report;
    this.#isAdministrator = isAdministrator(principal);
  }

  async assertMayStart(verb: string, id: string, start: Start): Promise<void> {
    const principal = this.#principal;
    const workflow = workflowOf(start);
    let refusal = refusalOf(principal, START, workflow);
    if (refusal === undefined && principal.areJobsChecked && !this.#isAdministrator)
      for (const document of jobsIn(workflow)) refusal ??= await (await import('./job-refusal.ts')).jobRefusal(principal, document);
    this.#conclude(`${verb} ${workflow.type} ${id}`, START, workflow, refusal);
  }

  async assertOnRun(verb: string, action: Action, execution: Execution): Promise<void> {
    if (isReading(action) && (this.#isAdministrator || this.created.workflows.has(execution?.workflowId))) return;
    const run = await this.#find(execution);
    this.#conclude(`${verb} ${execution?.workflowId}`, action, run, await this.#refusalOn(action, run));
  }

  async assertOnSchedule(verb: string, action: Action, scheduleId: string): Promise<void> {
    if (isReading(action) && (this.#isAdministrator || this.created.schedules.has(scheduleId))) return;
    const workflow = await this.#scheduled(scheduleId);
    this.#conclude(`${verb} the schedule ${scheduleId}`, action, workflow, refusalOf(this.#principal, action, workflow));
  }

  /** A pipeline's Worker Deployment has the name of its task queue, and the same rights as the workflows there. */
  async assertOnDeployment(verb: string, action: Action, name: string): Promise<void> {
    const workflow = { type: '', taskQueue: name, args: [] };
    this.#conclude(`${verb} ${name}`, action, workflow, refusalOf(this.#principal, action, workflow));
  }

  assertAdministrator(what: string): void {
    if (!this.#isAdministrator) this.#refuse(what, [], ADMINISTRATOR_ONLY);
  }

  async seesListed({ execution, parentExecution: parent, type, searchAttributes }: Listed): Promise<boolean> {
    if (this.#isAdministrator) return true;
    const [user, quotaGroup] = ['FeitianUser', 'FeitianQuotaGroup'].map(
      (name) => [decode(searchAttributes?.indexedFields?.[name])].flat()[0],
    );
    // Jobs are many, and their search attributes save a call for each.
    const run =
      type?.name === 'fuxiJob' && quotaGroup
        ? { type: type.name, taskQueue: '', args: [{ user, quotaGroup }], parent }
        : await this.#find(execution).catch(ignoreNotFound);
    return run !== undefined && (await this.#refusalOn(SEE, run)) === undefined;
  }

  async seesSchedule(scheduleId: string): Promise<boolean> {
    if (this.#isAdministrator) return true;
    const workflow = await this.#scheduled(scheduleId).catch(ignoreNotFound);
    return workflow !== undefined && refusalOf(this.#principal, SEE, workflow) === undefined;
  }

  #conclude(what: string, action: Action, workflow: Workflow, refusal: string | undefined): void {
    if (refusal === undefined && isReading(action)) return;
    const resources = resourcesOf(this.#principal, action, workflow);
    if (refusal !== undefined) this.#refuse(what, resources, refusal);
    this.#report({ action: what, resources });
  }

  #refuse(what: string, resources: string[], refusal: string): never {
    this.#report({ action: what, resources, refusal });
    throw new KuafuError('PermissionDenied', `${this.#principal.name} may not ${what}: ${refusal}`);
  }

  /** The rights on a workflow also hold for its children, such as the build of a push. */
  async #refusalOn(action: Action, run: Run): Promise<string | undefined> {
    const refusal = refusalOf(this.#principal, action, run);
    if (refusal === undefined || !run.parent?.workflowId || action.kind === 'signal') return refusal;
    const parent = await this.#find(run.parent).catch(ignoreNotFound);
    return parent && (await this.#refusalOn(isReading(action) ? SEE : CONTROL, parent)) === undefined ? undefined : refusal;
  }

  async #find(execution: Execution): Promise<Run> {
    const key = `${execution?.runId}/${execution?.workflowId}`;
    const known = this.#runs.get(key);
    if (known) return known;
    const { workflowService, options } = this.#client;
    const { history } = await workflowService.getWorkflowExecutionHistory({ namespace: options.namespace, execution, maximumPageSize: 1 });
    const started = history?.events?.[0]?.workflowExecutionStartedEventAttributes;
    const run = { ...workflowOf(started), parent: started?.parentWorkflowExecution };
    // An id alone can come to mean somebody else's run.
    if (execution?.runId) this.#runs.set(key, run);
    return run;
  }

  async #scheduled(scheduleId: string): Promise<Workflow> {
    const { workflowService, options } = this.#client;
    const { schedule } = await workflowService.describeSchedule({ namespace: options.namespace, scheduleId });
    return workflowOf(schedule?.action?.startWorkflow);
  }
}
