import { CancellationScope, ParentClosePolicy, startChild, workflowInfo } from '@temporalio/workflow';
import { FEITIAN_QUEUE } from '../../services/fuxi/contract.ts';
import { encodeTask } from '../../services/fuxi/core/document/encoding.ts';
import type { Task } from '../../services/fuxi/core/document/job.ts';
import type { JobRun, PlannedRun } from '../../services/fuxi/core/job-master/job-run.ts';
import { isOrCalls } from '../../services/fuxi/core/plan/key-stages.ts';
import { memoryKeyOf } from '../../services/fuxi/core/plan/start-resources.ts';
import { reportPaceOf } from '../../services/fuxi/core/task-master/progress.ts';
import type { Exchange } from '../../services/fuxi/master-contract.ts';
import { fuxiTask } from './fuxi-task.ts';
import { showWait } from './job-view.ts';
import { type Control, controlSignal, type InputsRepaired, inputsRepairedSignal } from './messages.ts';
import { beginCountingTask } from './metrics.ts';
import { exchangeOf, runStep } from './short-steps.ts';
import { canInherit, type SpareContainer, shapeOf } from './spare-container.ts';
import { type ShardOptions, taskMasterInputOf } from './task-master-input.ts';
import {
  EXCHANGE_OPTIONS,
  failedTaskOf,
  TaskMasterRunner,
  type TaskMasterRunnerInput,
  type TaskOwner,
  type TaskRunResult,
} from './task-master-runner.ts';

/** Handle on a running TaskMaster. `onInputRepaired` tells it that lost shuffle input has been produced again. */
interface TaskMasterHandle {
  /** As FuxiMaster knows it. */
  name: string;
  task: string;
  control(control: Control): Promise<void> | void;
  onInputRepaired(repaired: InputsRepaired): Promise<void> | void;
}

/** Starts the TaskMasters of a job, inline (in its workflow) or as child workflows, and passes on messages from users and FuxiMaster. */
export class TaskMasters {
  readonly #run: JobRun;
  readonly running = new Set<TaskMasterHandle>();
  /** Number of TaskMasters that have not ended, including those that are being started. */
  count = 0;
  /** TaskMasters that are part of this workflow, by name. */
  readonly inline = new Map<string, TaskMasterRunner>();
  /** Pending exchanges (messages to FuxiMaster about wanted and held containers) that release containers. The job waits for them before it ends. */
  readonly pendingReleases: Promise<void>[] = [];
  /** Inline TaskMasters that have ended. Each exchange lists them all, since an earlier exchange may have been cancelled. */
  readonly #ended: string[] = [];
  /** How many of them the last exchange has listed. */
  #endedListed = 0;
  /** The containers that the next tasks may inherit. Any exchange releases them. */
  readonly #spares: SpareContainer[] = [];
  /** The inline TaskMasters that got the last `resync`. FuxiMaster must wait for no others: they don't know its epoch. */
  #resynced: string[] = [];
  #exchanges = 0;

  constructor(run: JobRun) {
    this.#run = run;
  }

  /** Runs some instances of a task in one TaskMaster. */
  async runInstances(run: PlannedRun, task: Task, indexes: number[], options: ShardOptions): Promise<TaskRunResult> {
    const { shard, suffix } = options;
    const input = taskMasterInputOf(run, task, indexes, options);
    this.count++;
    try {
      const name = `${task.name}${suffix}`;
      const result = await (run.runsInline(task.name) ? this.#runInline(name, input) : this.#runAsChild(name, input));
      this.#run.state.report(task.name, shard, result.progress, result.decisions, Date.now());
      if (result.finished) this.#run.finishedInstances.add(task.name, result.finished);
      const { grownMiB } = run;
      const key = memoryKeyOf(task);
      if (result.grownMiB) grownMiB[key] = Math.max(result.grownMiB, grownMiB[key] ?? 0);
      return result;
    } catch (error) {
      // A failed TaskMaster puts its progress into the details of its failure.
      const failed = failedTaskOf(error);
      if (failed?.progress) this.#run.state.report(task.name, shard, { ...failed.progress, running: 0 }, failed.decisions, Date.now());
      throw error;
    } finally {
      this.count--;
      if (this.count === 0) this.#run.state.endTaskWaits();
      showWait(this.#run);
    }
  }

  async #runInline(name: string, input: TaskMasterRunnerInput): Promise<TaskRunResult> {
    const inherited = this.#takeSpare(input);
    let holder = inherited?.holder ?? name;
    const owner: TaskOwner = {
      names: () => {
        const lender = inherited ? [inherited.holder] : [];
        holder = name;
        return {
          task: name,
          siblings: this.#resynced.filter((other) => other !== name && this.inline.has(other)),
          ended: [...this.#listEnded(), ...lender],
        };
      },
      report: (master) => {
        this.#run.state.report(input.task.name, input.shard, { ...master.progress }, master.takeNewDecisions(), Date.now());
        showWait(this.#run);
        return Number.POSITIVE_INFINITY;
      },
      shuffleLost: async (lost) => void this.#run.lostOutputs.push(lost),
    };
    beginCountingTask();
    const runner = new TaskMasterRunner(input, owner);
    if (inherited) runner.master.inherit(inherited.container);
    const running = {
      name,
      task: input.task.name,
      control: (control: Control) => runner.applyControls(control),
      onInputRepaired: (inputs: InputsRepaired) => runner.onInputRepaired(inputs),
    };
    this.inline.set(name, runner);
    this.running.add(running);
    try {
      return await runner.main();
    } catch (error) {
      if (runner.finished) this.#run.finishedInstances.add(input.task.name, runner.finished);
      throw error;
    } finally {
      this.inline.delete(name);
      this.running.delete(running);
      if (inherited && holder === name) this.#ended.push(inherited.holder);
      const container = runner.master.spare;
      if (container)
        this.#spares.push({ container, holder, shape: shapeOf(input), grantedAtMs: runner.grantedAtMs ?? inherited!.grantedAtMs });
      else this.#ended.push(holder);
      // Other jobs may wait for the slots, and the next task may be sized by the free ones.
      if (input.task.resources.slots) {
        this.releaseContainers();
        await this.pendingReleases.at(-1);
      }
    }
  }

  /** Whether the job has idle containers, and the next tasks may inherit all of them. */
  get hasOnlySpare(): boolean {
    return this.#spares.length > 0 && this.#endedListed === this.#ended.length;
  }

  #takeSpare(input: TaskMasterRunnerInput): SpareContainer | undefined {
    const index = this.hasOnlySpare ? this.#spares.findLastIndex((spare) => canInherit(input, spare, Date.now())) : -1;
    return index < 0 ? undefined : this.#spares.splice(index, 1)[0];
  }

  #dropSpares(): void {
    for (const { holder } of this.#spares.splice(0)) this.#ended.push(holder);
  }

  #listEnded(): string[] {
    this.#dropSpares();
    this.#endedListed = this.#ended.length;
    return [...this.#ended];
  }

  async #runAsChild(name: string, input: TaskMasterRunnerInput): Promise<TaskRunResult> {
    const { task, shard, shards = 1, firstAttempt, instances } = input;
    if (this.#spares.length > 0) this.releaseContainers();
    const count = instances.indexes.length;
    const part = shards > 1 ? `, part ${shard + 1} of ${shards}` : '';
    const handle = await startChild(fuxiTask, {
      workflowId: `${workflowInfo().workflowId}/${name}${this.#run.childSuffix}`,
      taskQueue: FEITIAN_QUEUE,
      args: [{ ...input, task: encodeTask(task), reportPace: reportPaceOf(this.#run.linkedJob.order.length) }],
      parentClosePolicy: ParentClosePolicy.REQUEST_CANCEL,
      staticSummary: `${task.name}: ${count} ${count === 1 ? 'instance' : 'instances'}${part}${firstAttempt > 1 ? ', run again' : ''}`,
    });
    const running = {
      name: `${name}${this.#run.childSuffix}`,
      task: task.name,
      control: (control: Control) => handle.signal(controlSignal, control),
      onInputRepaired: (inputs: InputsRepaired) => handle.signal(inputsRepairedSignal, inputs),
    };
    this.running.add(running);
    try {
      // A user may have changed these while the child was starting. The signal fails if the child has ended already.
      const [paused, { priority }] = [this.#run.state.isPaused(task.name), this.#run.state];
      if (paused !== input.paused || priority !== input.job.priority) await running.control({ paused, priority }).catch(() => {});
      return await handle.result();
    } finally {
      this.running.delete(running);
    }
  }

  // ---- control by users ----

  setPaused(paused: boolean, task?: string): Promise<void> {
    this.#run.state.pause(paused, task);
    showWait(this.#run);
    this.#run.state.waitTime.update(Date.now());
    return this.control((running) => ({ paused: this.#run.state.isPaused(running) }), task);
  }

  setPriority(priority: number): Promise<void> {
    this.#run.state.priority = priority;
    return this.control(() => ({ priority }));
  }

  setBackup(task: string, enabled: boolean): Promise<void> {
    // Also applies to TaskMasters that start later.
    this.#run.backupsEnabled.set(task, enabled);
    return this.control(() => ({ backup: enabled }), task);
  }

  /** Sends a control message to the running TaskMasters of the task `only`, or of all tasks. */
  async control(controlOf: (task: string) => Control, only?: string): Promise<void> {
    const targets = [...this.running].filter(({ task }) => only === undefined || isOrCalls(task, only));
    await Promise.allSettled(targets.map((running) => running.control(controlOf(running.task))));
  }

  // ---- FuxiMaster ----

  /** The task that a TaskMaster runs, or none if it has ended. */
  tasksOf(taskMaster: string): string[] {
    return [...this.running].flatMap(({ name, task }) => (name === taskMaster ? task : []));
  }

  /** Releases the containers of ended tasks. If another task starts immediately, its first exchange releases them instead, so that it can get them. */
  releaseContainers(): void {
    const ended = this.#listEnded();
    if (ended.length > 0) this.pendingReleases.push(CancellationScope.nonCancellable(() => this.#sendEmptyExchange({ ended })));
  }

  /** Whether a task has ended since the last exchange. */
  get holdsIdleContainers(): boolean {
    return this.#spares.length > 0 || this.#endedListed < this.#ended.length;
  }

  /** Call with containers that are lost or preempted. */
  releaseSpareAmong(containers: readonly string[]): void {
    if (this.#spares.some(({ container }) => containers.includes(container.id))) this.releaseContainers();
  }

  /** Reports all containers to a FuxiMaster that has restarted and waits for them. A job without inline TaskMasters sends an empty exchange. */
  async resync(epoch: string): Promise<void> {
    if (this.#spares.length > 0) this.releaseContainers();
    this.#resynced = [...this.inline.keys()];
    for (const task of this.inline.values()) task.resync(epoch);
    if (this.inline.size === 0) await this.#sendEmptyExchange({ epoch });
  }

  #emptyExchange(more: Pick<Exchange, 'epoch' | 'ended'>): Exchange {
    const { workflowId: taskWorkflowId, runId: taskRunId } = workflowInfo();
    const { user, quotaGroup, priority } = this.#run.job;
    const nothing = { grantSeen: 0, resources: { cpu: 1, memoryMiB: 1 }, want: 0, holding: [], avoid: [], prefer: {} };
    return { taskWorkflowId, taskRunId, sequence: ++this.#exchanges, user, quotaGroup, priority, ...nothing, ...more };
  }

  async #sendEmptyExchange(more: Pick<Exchange, 'epoch' | 'ended'>): Promise<void> {
    const request = this.#emptyExchange(more);
    await runStep(EXCHANGE_OPTIONS, (steps) =>
      exchangeOf(steps, request).executeWithOptions({ summary: 'return all containers' }, [request]),
    );
  }
}
