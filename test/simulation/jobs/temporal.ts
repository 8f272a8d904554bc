/** A model of Temporal's server: it delivers the events of each run late and in groups, and carries out the run's commands. */
import assert from 'node:assert/strict';
import { CancelledFailure, defaultFailureConverter, defaultPayloadConverter } from '@temporalio/common';
import type { Agenda } from './agenda.ts';
import type { Message, RunIds, Sandbox, Workflow } from './sandbox.ts';

export interface Ended {
  status: 'done' | 'failed' | 'cancelled' | 'continued';
  /** The type and message of a failure. */
  type?: string;
  message?: string;
}

export interface Run extends RunIds {
  /** The search attribute. */
  phase?: string;
  isCancelled?: true;
  ended?: Ended;
}

export interface ActivityCall {
  run: Run;
  name: string;
  // biome-ignore lint/suspicious/noExplicitAny: the activity's model gives the types
  args: any[];
  /** Temporal does not try it again. */
  isOnlyAttempt: boolean;
  /** The workflow has its answer, or has stopped waiting for it. */
  isSettled: boolean;
  isCancelRequested: boolean;
  onCancel?: () => void;
  resolve(value: unknown): void;
  reject(error: Error): void;
}

interface OpenRun extends Run {
  workflow?: Workflow;
  jobs: Message[];
  calls: Map<number, ActivityCall & { waitsForCancel: boolean }>;
  timers: Set<number>;
  children: Map<number, OpenRun>;
  /** Gets the last command of the last run of its chain. */
  onClose(run: OpenRun, result: Message): void;
}

const toPayload = (value: unknown) => defaultPayloadConverter.toPayload(value);
const valuesOf = (payloads: Message[] = []): unknown[] => payloads.map((payload) => defaultPayloadConverter.fromPayload(payload));
const toFailure = (error: Error) => defaultFailureConverter.errorToFailure(error, defaultPayloadConverter);
const msOf = ({ seconds, nanos }: Message): number => Number(seconds ?? 0) * 1_000 + Math.ceil((nanos ?? 0) / 1e6);
/** The SDK's core puts signals and updates before other events. */
const rankOf = (job: Message): number => (job.initializeWorkflow ? 0 : job.signalWorkflow || job.doUpdate ? 1 : 2);

export class Temporal {
  onActivity: (call: ActivityCall) => void = () => {};
  onCancelBatch: (batch: Message) => void = () => {};
  readonly onRunEnded: ((run: Run) => void)[] = [];
  readonly #agenda: Agenda;
  readonly #sandbox: Sandbox;
  /** By workflow id. */
  readonly #open = new Map<string, OpenRun>();
  #ids = 0;

  constructor(agenda: Agenda, sandbox: Sandbox) {
    this.#agenda = agenda;
    this.#sandbox = sandbox;
  }

  get openRuns(): Run[] {
    return [...this.#open.values()];
  }

  start(workflowType: string, workflowId: string, input: unknown, onClose: (last: Run) => void): void {
    this.#begin({ workflowType, workflowId }, { arguments: [toPayload(input)] }, onClose);
  }

  /** @returns false if the run has ended */
  signal(workflowId: string, runId: string, signalName: string, value: unknown): boolean {
    const run = this.#open.get(workflowId);
    if (run?.runId === runId) this.#deliver(run, { signalWorkflow: { signalName, input: [toPayload(value)] } });
    return run?.runId === runId;
  }

  update(workflowId: string, name: string, ...args: unknown[]): void {
    const run = this.#open.get(workflowId);
    const id = `update-${++this.#ids}`;
    if (run) this.#deliver(run, { doUpdate: { id, protocolInstanceId: id, name, input: args.map(toPayload), runValidator: true } });
  }

  cancel(workflowId: string): void {
    const run = this.#open.get(workflowId);
    if (!run || run.isCancelled) return;
    run.isCancelled = true;
    this.#deliver(run, { cancelWorkflow: {} });
  }

  #begin(ids: Pick<RunIds, 'workflowType' | 'workflowId'> & Partial<RunIds>, input: Message, onClose: OpenRun['onClose']): OpenRun {
    assert(!this.#open.has(ids.workflowId), `${ids.workflowId} is started while it still runs`);
    const runId = `00000000-0000-7000-8000-${String(++this.#ids).padStart(12, '0')}`;
    const state = { jobs: [], calls: new Map(), timers: new Set<number>(), children: new Map() };
    const run: OpenRun = { firstExecutionRunId: runId, ...ids, runId, ...state, onClose };
    this.#open.set(run.workflowId, run);
    this.#deliver(run, { initializeWorkflow: { workflowType: ids.workflowType, arguments: input.arguments } });
    return run;
  }

  #deliver(run: OpenRun, job: Message): void {
    if (!run.ended && run.jobs.push(job) === 1) this.#agenda.after(this.#agenda.latency(), () => this.#activate(run));
  }

  async #activate(run: OpenRun): Promise<void> {
    if (run.ended) return;
    const { workflowType, workflowId, runId, firstExecutionRunId, continuedFromExecutionRunId, parent } = run;
    const ids = { workflowType, workflowId, runId, firstExecutionRunId, continuedFromExecutionRunId, parent };
    run.workflow ??= await this.#sandbox(ids, this.#agenda.nowMs());
    const jobs = run.jobs.splice(0).sort((a, b) => rankOf(a) - rankOf(b));
    for (const { signalWorkflow, cancelWorkflow, doUpdate } of jobs)
      if (signalWorkflow ?? cancelWorkflow ?? doUpdate)
        this.#agenda.note(`${workflowId} gets ${signalWorkflow?.signalName ?? doUpdate?.name ?? 'cancelled'}`);
    for (const command of await run.workflow.activate(jobs, this.#agenda.nowMs())) if (!run.ended) this.#carryOut(run, command);
    if (run.ended) await run.workflow.dispose();
  }

  #carryOut(run: OpenRun, command: Message): void {
    const [kind, fields] = Object.entries(command).find(([name, value]) => value && !/^(userMetadata|eventGroup)/.test(name))!;
    switch (kind) {
      case 'scheduleActivity':
      case 'scheduleLocalActivity':
        return this.#schedule(run, fields);
      case 'requestCancelActivity':
      case 'requestCancelLocalActivity':
        return this.#cancelActivity(run, fields.seq);
      case 'cancelBatch':
        return this.onCancelBatch(fields);
      case 'startTimer':
        run.timers.add(fields.seq);
        return this.#agenda.after(msOf(fields.startToFireTimeout), () => {
          if (run.timers.delete(fields.seq)) this.#deliver(run, { fireTimer: { seq: fields.seq } });
        });
      case 'cancelTimer':
        run.timers.delete(fields.seq);
        return;
      case 'startChildWorkflowExecution':
        return this.#startChild(run, fields);
      case 'cancelChildWorkflowExecution':
        return this.cancel(run.children.get(fields.childWorkflowSeq)?.workflowId ?? '');
      case 'signalExternalWorkflowExecution':
        return this.#agenda.after(1, () => this.#signalOther(run, fields));
      case 'upsertWorkflowSearchAttributes': {
        const phase = (fields.searchAttributes.indexedFields ?? fields.searchAttributes).FeitianPhase;
        if (phase) run.phase = String(valuesOf([phase])[0]);
        return;
      }
      case 'completeWorkflowExecution':
        return this.#close(run, { status: 'done' }, { completed: fields });
      case 'cancelWorkflowExecution':
        return this.#close(run, { status: 'cancelled' }, { cancelled: { failure: toFailure(new CancelledFailure('cancelled')) } });
      case 'failWorkflowExecution': {
        const { applicationFailureInfo, message } = fields.failure;
        return this.#close(run, { status: 'failed', type: applicationFailureInfo?.type, message }, { failed: fields });
      }
      case 'continueAsNewWorkflowExecution':
        return this.#continue(run, fields);
      default:
        assert(['setPatchMarker', 'updateResponse'].includes(kind), `the model lacks the command ${kind}`);
    }
  }

  #schedule(run: OpenRun, { seq, activityType, arguments: input, retryPolicy, cancellationType }: Message): void {
    const settle = (result: Message): void => {
      if (call.isSettled) return;
      call.isSettled = true;
      this.#deliver(run, { resolveActivity: { seq, result } });
    };
    const call = {
      run,
      name: activityType,
      args: valuesOf(input),
      isOnlyAttempt: retryPolicy?.maximumAttempts === 1,
      isSettled: false,
      isCancelRequested: false,
      waitsForCancel: cancellationType === 1,
      resolve: (value: unknown) => settle({ completed: { result: toPayload(value) } }),
      reject(error: Error): void {
        const activityFailureInfo = { activityType: { name: activityType } };
        const failure = { message: 'Activity task failed', activityFailureInfo, cause: toFailure(error) };
        settle(error instanceof CancelledFailure ? { cancelled: { failure } } : { failed: { failure } });
      },
    };
    run.calls.set(seq, call);
    this.onActivity(call);
  }

  #cancelActivity(run: OpenRun, seq: number): void {
    const call = run.calls.get(seq)!;
    call.isCancelRequested = true;
    if (!call.waitsForCancel) call.reject(new CancelledFailure('cancelled'));
    call.onCancel?.();
  }

  #startChild(run: OpenRun, { seq, workflowId, workflowType, input }: Message): void {
    const parent = { workflowId: run.workflowId, runId: run.runId };
    const child = this.#begin({ workflowType, workflowId, parent }, { arguments: input }, (_, result) => {
      const { failed, cancelled } = result;
      const childWorkflowExecutionFailureInfo = {
        namespace: 'default',
        workflowExecution: { workflowId },
        workflowType: { name: workflowType },
      };
      const failure = {
        message: 'Child Workflow execution failed',
        childWorkflowExecutionFailureInfo,
        cause: (failed ?? cancelled)?.failure,
      };
      const wrapped = failed ? { failed: { failure } } : cancelled ? { cancelled: { failure } } : result;
      run.children.delete(seq);
      this.#deliver(run, { resolveChildWorkflowExecution: { seq, result: wrapped } });
    });
    run.children.set(seq, child);
    this.#deliver(run, { resolveChildWorkflowExecutionStart: { seq, succeeded: { runId: child.runId } } });
  }

  #signalOther(run: OpenRun, { seq, workflowExecution, childWorkflowId, signalName, args }: Message): void {
    const target = this.#open.get(childWorkflowId ?? workflowExecution.workflowId);
    if (target) this.#deliver(target, { signalWorkflow: { signalName, input: args } });
    const failure = target ? undefined : toFailure(new Error('the workflow has ended'));
    this.#deliver(run, { resolveSignalExternalWorkflow: { seq, failure } });
  }

  #continue(run: OpenRun, input: Message): void {
    this.#end(run, { status: 'continued' });
    const { workflowType, workflowId, firstExecutionRunId, runId: continuedFromExecutionRunId } = run;
    this.#begin({ workflowType, workflowId, firstExecutionRunId, continuedFromExecutionRunId }, input, run.onClose);
  }

  #close(run: OpenRun, ended: Ended, result: Message): void {
    this.#end(run, ended);
    run.onClose(run, result);
  }

  #end(run: OpenRun, ended: Ended): void {
    this.#agenda.note(`${run.workflowId} ends: ${ended.status} ${ended.message ?? ''}`);
    assert.equal(run.children.size, 0, `${run.workflowId} ends before its child workflows`);
    run.ended = ended;
    this.#open.delete(run.workflowId);
    for (const call of run.calls.values()) {
      call.isSettled = true;
      call.onCancel?.();
    }
    for (const listener of this.onRunEnded) listener(run);
  }
}
