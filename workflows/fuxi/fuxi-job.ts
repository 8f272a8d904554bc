/**
 * The JobMaster runs one job document, from planning to publication. Each task runs in one or several TaskMasters (task-master-runner.ts), which start as soon as the
 * task's inputs are ready. Those of small jobs are part of this workflow; those of large jobs are child workflows (`fuxiTask`), because of Temporal's limits for
 * a history. When all tasks are done, their output is published in Pangu in one commit. No output is visible before that. Private files are deleted however the
 * job ends, except for the finished tasks of a job that failed: a retry takes them over.
 */

import {
  ApplicationFailure,
  CancellationScope,
  ChildWorkflowFailure,
  condition,
  continueAsNew,
  isCancellation,
  ParentClosePolicy,
  patched,
  setCurrentDetails,
  setHandler,
  sleep,
  startChild,
  upsertSearchAttributes,
  workflowInfo,
} from '@temporalio/workflow';
import { quantity } from '../../services/base/units.ts';
import { withTypesOf } from '../../services/datasets/core/type-mismatch.ts';
import { FEITIAN_QUEUE, type JobPhase, type JobResult, type TaskInput } from '../../services/fuxi/contract.ts';
import { sharedCopies } from '../../services/fuxi/core/copy-task.ts';
import { jobDetails } from '../../services/fuxi/core/details.ts';
import { type Job, type ParsedJob, parseJob, type Task } from '../../services/fuxi/core/document.ts';
import { type JobControls, JobState, RERUN_SHARD } from '../../services/fuxi/core/job-state.ts';
import type { FinishedTasks, PlannedJob } from '../../services/fuxi/core/planned-job.ts';
import { INSTANCES_IN_JOB_MAX, SHARDS_AT_ONCE, shardsOf } from '../../services/fuxi/core/shards.ts';
import { inputOf, outputOf } from '../../services/fuxi/core/task-io.ts';
import { withStages } from '../../services/fuxi/core/task-stages.ts';
import { usageOf } from '../../services/fuxi/core/usage.ts';
import { joinWinners, replaceWinners } from '../../services/fuxi/core/winners.ts';
import { invalidDocument } from '../invalid-document.ts';
import { rootCauseOf } from '../root-cause.ts';
import { fuxiTask } from './fuxi-task.ts';
import { startOf } from './job-start.ts';
import { recordOf, startReport, waitForOthers, watchDue } from './job-times.ts';
import {
  type Control,
  containersLostSignal,
  controlSignal,
  DESCRIPTIONS,
  giveBackSignal,
  grantSignal,
  type InputsRepaired,
  inputsRepairedSignal,
  partialSignal,
  pauseUpdate,
  planQuery,
  progressQuery,
  resumeUpdate,
  resyncSignal,
  retryInstanceUpdate,
  type ShuffleLostSignal,
  setBackupUpdate,
  setPriorityUpdate,
  shuffleLostSignal,
  taskProgressSignal,
  whyQuery,
} from './messages.ts';
import { beginCountingJob, beginCountingTask, count } from './metrics.ts';
import { SEARCH_ATTRIBUTE_KEYS } from './search-attributes.ts';
import { runStep, Turns } from './short-steps.ts';
import {
  EXCHANGE,
  type FailedTask,
  TaskMasterRunner,
  type TaskMasterRunnerInput,
  type TaskOwner,
  type TaskRunResult,
} from './task-master-runner.ts';

const STEP = {
  startToCloseTimeout: '10 minutes',
  heartbeatTimeout: '30 seconds',
  retry: { initialInterval: '200 milliseconds', maximumInterval: '5 seconds' },
} as const;
/** Planning has a time limit, because a plan that crashes its worker must not be retried forever. Nothing is lost if planning fails. */
const PLANNING = { ...STEP, scheduleToCloseTimeout: '15 minutes' } as const;

/** @param controls the pause and priority settings that carry over when the job restarts itself (continue-as-new) */
export async function fuxiJob(given: unknown, controls?: JobControls): Promise<JobResult> {
  beginCountingJob();
  const { document, problems, notes, repeats } = await startOf(given, controls !== undefined);
  const parsed: ParsedJob = problems.length > 0 ? { ok: false, problems } : readDocument(document);
  if (!parsed.ok) {
    upsertSearchAttributes([{ key: SEARCH_ATTRIBUTE_KEYS.phase, value: 'failed' }]);
    count('jobs', 1, { outcome: 'failed' });
    throw invalidDocument('InvalidJob', parsed.problems);
  }
  const run = new JobRun(parsed.job, document);
  run.state.startNotes = notes;
  if (controls?.pausedTasks) run.state.steer(controls);
  setHandler(progressQuery, () => run.state.progress(), { description: DESCRIPTIONS.progress });
  setHandler(planQuery, () => run.state.plan ?? null, { description: DESCRIPTIONS.plan });
  setHandler(whyQuery, () => run.state.decisions, { description: DESCRIPTIONS.why });
  setHandler(taskProgressSignal, ({ task, shard, progress, decisions }) => {
    run.state.report(task, shard, progress, decisions, Date.now());
    run.show();
  });
  setHandler(shuffleLostSignal, (lost) => run.shuffleLost(lost));
  setHandler(grantSignal, (grant) => run.inJob.get(grant.task ?? '')?.granted(grant));
  setHandler(containersLostSignal, (lost) => {
    for (const task of run.inJob.values()) task.containersLost(lost);
  });
  setHandler(giveBackSignal, (wanted) => {
    for (const task of run.inJob.values()) task.giveBack(wanted);
  });
  setHandler(partialSignal, (partial) => [...run.inJob.values()].find((task) => task.runs(partial))?.partial(partial));
  setHandler(resyncSignal, ({ epoch }) => run.resync(epoch));
  setHandler(pauseUpdate, (task?: string) => run.pause(true, task), {
    validator: (task?: string) => run.state.assertCanPause(true, task),
    description: DESCRIPTIONS.pause,
  });
  setHandler(resumeUpdate, (task?: string) => run.pause(false, task), {
    validator: (task?: string) => run.state.assertCanPause(false, task),
    description: DESCRIPTIONS.resume,
  });
  setHandler(retryInstanceUpdate, (task, instance) => run.control(() => ({ retry: instance }), task), {
    validator: (task, instance) => run.state.assertCanRetry(task, instance),
    description: DESCRIPTIONS.retryInstance,
  });
  setHandler(setBackupUpdate, (task, enabled) => run.setBackup(task, enabled), {
    validator: (task, enabled) => run.state.assertCanSetBackup(task, enabled),
    description: DESCRIPTIONS.setBackup,
  });
  setHandler(setPriorityUpdate, (priority) => run.setPriority(priority), {
    validator: (priority) => run.state.assertPriority(priority),
    description: DESCRIPTIONS.setPriority,
  });
  return repeats === undefined ? run.main() : run.skipAsDuplicateOf(repeats);
}

/** If the parser throws, the document is invalid. Without this, Temporal would retry the workflow task forever. */
function readDocument(document: unknown): ParsedJob {
  try {
    return parseJob(document);
  } catch (error) {
    return { ok: false, problems: [{ path: '', message: `can't be read: ${error instanceof Error ? error.message : String(error)}` }] };
  }
}

/** Handle on a running TaskMaster. */
interface Running {
  task: string;
  control(control: Control): Promise<void> | void;
  repaired(repaired: InputsRepaired): Promise<void> | void;
}

class JobRun {
  readonly state: JobState;
  /** The job, with its SQL tasks expanded into stages once it is planned. */
  #job: Job;
  readonly #document: unknown;
  #planned: PlannedJob | undefined;
  readonly #running = new Set<Running>();
  /** Number of TaskMasters that have not ended, including those that are being started. */
  #taskMasters = 0;
  /** TaskMasters that are part of this workflow, by name. */
  readonly inJob = new Map<string, TaskMasterRunner>();
  readonly #lost: Omit<ShuffleLostSignal, 'reader'>[] = [];
  readonly #repairing = new Map<string, Promise<void>>();
  /** Start of the job's `timeout`, which excludes the wait for other jobs. */
  #begunAtMs = workflowInfo().startTime.getTime();
  #repairs = 0;
  #exchanges = 0;
  /** In-job TaskMasters that have ended. Each exchange lists them all, since an earlier exchange may have been cancelled. */
  readonly #ended: string[] = [];
  readonly #givingBack: Promise<void>[] = [];
  #repairFailure: unknown;
  /** Set if this run was reset in Temporal to a point after its planning. The plan then refers to private files that the previous run has deleted. */
  #inheritsPlan = false;
  /** The history event to which a user should reset the run so that it plans again. */
  #plannedAtEvent = 0;
  /** See short-steps.ts. */
  #shortSteps = false;
  #timersWait = false;
  #reportsLess = false;
  #turns: Turns | undefined;
  /** Whether the TaskMasters run inside this workflow instead of as children. */
  #hasTasksInJob = false;
  /** After a reset, TaskMasters of the previous run may still be ending. A suffix avoids workflow ids that are in use. */
  #childSuffix = '';

  constructor(job: Job, document: unknown) {
    this.#job = job;
    this.#document = document;
    this.state = new JobState(job, Date.now());
  }

  show(): void {
    setCurrentDetails(jobDetails(this.state.progress(), this.state.plan, workflowInfo().namespace));
  }

  /** Ends this run without work and without a record, because the run `workflowId` has the same date. */
  skipAsDuplicateOf(workflowId: string): JobResult {
    this.state.startNotes = [`the clocks have gone back, and ${workflowId} is the run for this time, so this run does nothing`];
    this.#enter('done');
    return { outputs: [], tasks: {} };
  }

  async main(): Promise<JobResult> {
    const { name, user, quotaGroup, priority } = this.#job;
    upsertSearchAttributes([
      { key: SEARCH_ATTRIBUTE_KEYS.jobName, value: name },
      { key: SEARCH_ATTRIBUTE_KEYS.user, value: user },
      { key: SEARCH_ATTRIBUTE_KEYS.quotaGroup, value: quotaGroup },
      { key: SEARCH_ATTRIBUTE_KEYS.priority, value: priority },
      { key: SEARCH_ATTRIBUTE_KEYS.phase, value: 'planning' },
    ]);
    // Each patch marker adds two events, so the newest patch implies the earlier ones.
    this.#reportsLess = patched('fewer-reports');
    this.#turns = this.#reportsLess || patched('steps-take-turns') ? new Turns() : undefined;
    this.#timersWait = this.#turns !== undefined || patched('tasks-in-job');
    this.#shortSteps = this.#timersWait || patched('short-steps');
    let failure: unknown;
    let corrected: unknown;
    try {
      return await this.#run();
    } catch (error) {
      failure = error;
      corrected = this.#corrected(error);
      if (corrected === undefined) throw this.#explained(error);
    } finally {
      await CancellationScope.nonCancellable(() => this.#cleanUp(failure, corrected !== undefined));
    }
    return await continueAsNew<typeof fuxiJob>(corrected, this.state.steered());
  }

  /** Returns the document with corrected column types, if sampling inferred wrong ones. Not for signed jobs: it would void the signature. */
  #corrected(error: unknown): unknown {
    const root = rootCauseOf(error);
    if (isCancellation(error) || !(root instanceof ApplicationFailure) || this.#job.submitter) return undefined;
    const [failed] = (root.details ?? []) as [FailedTask?];
    return failed?.task === undefined ? undefined : withTypesOf(this.#document, failed.task, root.message);
  }

  async #run(): Promise<JobResult> {
    const { runId } = workflowInfo();
    if (this.#job.due) await watchDue(this.#job, this.#document);
    if (this.#job.after) {
      this.#enter('waiting');
      this.state.waited(await waitForOthers(this.#job), Date.now());
      this.#begunAtMs = Date.now();
      this.#enter('planning');
    }
    this.show();
    const planned = await this.#planForThisRun();
    this.#planned = planned;
    this.#job = withStages(this.#job, planned.stages);
    const instances = Object.values(planned.tasks).reduce((sum, task) => sum + task.instances, 0);
    this.#hasTasksInJob = this.#timersWait && instances <= INSTANCES_IN_JOB_MAX;
    this.state.planned(planned, Date.now());
    if (this.#job.retryOf !== undefined) this.state.retries(this.#job.retryOf, planned.finished?.done ?? {}, Date.now());
    this.#repairs = planned.finished?.repairs ?? 0;
    this.#enter('running');
    await this.#runTasks();
    // A small job publishes within milliseconds, so skip the search attribute update, which costs Temporal one more write.
    this.#enter('publishing', { isListed: !(this.#reportsLess && this.#hasTasksInJob) });
    const publications = this.state.publications();
    if (publications.length > 0) {
      const summary = `publish ${publications.map(({ directory }) => directory).join(', ')}`;
      // Never a short step: if the job is cancelled meanwhile, Temporal may drop the result of a short step, and a published job would end as cancelled.
      const isShort = this.#shortSteps && !this.#reportsLess && !patched('publishing-is-recorded');
      // Publishing can't be cancelled, because the output may already be visible.
      await CancellationScope.nonCancellable(() =>
        runStep(isShort, STEP, (steps) => steps.publishJob.executeWithOptions({ summary }, [{ runId, publications }])),
      );
    }
    this.state.published(Date.now());
    this.#enter('done');
    return this.state.result();
  }

  /** Plans the job, and plans again after a reset. The history of a reset run can contain the plans of several earlier runs. */
  async #planForThisRun(): Promise<PlannedJob> {
    const { runId } = workflowInfo();
    for (let resets = 0; ; resets++) {
      const planned = await this.#plan();
      this.#plannedAtEvent = workflowInfo().historyLength + 1;
      this.#inheritsPlan = planned.runId !== undefined && planned.runId !== runId;
      // Use the id of the run that made the plan, so that a further reset replays the same child workflow ids.
      if (resets > 0) this.#childSuffix = `.${(planned.runId ?? runId).slice(-8)}`;
      if (!this.#inheritsPlan || !patched(resets === 0 ? 'plan-again-after-reset' : `plan-again-after-reset-${resets + 1}`)) return planned;
    }
  }

  #plan(): Promise<PlannedJob> {
    const input = { runId: workflowInfo().runId, job: this.#job };
    const summary = `plan ${this.#job.name}: inputs, splits, destinations`;
    return runStep(this.#shortSteps, PLANNING, (steps) => steps.planJob.executeWithOptions({ summary }, [input]), { turns: this.#turns });
  }

  async #runTasks(): Promise<void> {
    const scope = new CancellationScope();
    await scope.run(async () => {
      const started = new Map<string, Promise<void>>();
      for (const name of this.#job.order) {
        const before = this.state.after(name).map((earlier) => started.get(earlier)!);
        started.set(
          name,
          Promise.all(before).then(() => this.#runTask(this.#job.tasks[name]!)),
        );
      }
      const repairLoop = this.#repairLoop();
      try {
        await Promise.race([Promise.all(started.values()), repairLoop, ...this.#deadline()]);
      } finally {
        // Stop everything that is still running before the clean-up. After a success that is only the repair loop.
        scope.cancel();
        await CancellationScope.nonCancellable(async () => {
          await Promise.allSettled([...started.values(), repairLoop, ...this.#repairing.values()]);
          // A task fails as soon as one of its TaskMasters does. Wait for the others, because a retry reuses their workflow ids.
          if (this.#taskMasters > 0 && patched('all-task-masters-end')) await condition(() => this.#taskMasters === 0);
        });
      }
    });
  }

  /** Rejects when the job's `timeout` has passed. */
  #deadline(): Promise<never>[] {
    const { timeoutMs } = this.#job;
    if (timeoutMs === undefined) return [];
    const leftMs = this.#begunAtMs + timeoutMs - Date.now();
    const late = async (): Promise<never> => {
      await sleep(Math.max(1, leftMs), { summary: "the job's timeout" });
      throw ApplicationFailure.create({
        nonRetryable: true,
        type: 'TimedOut',
        message: `the tasks did not end within the job's timeout of ${timeoutMs / 1_000} s`,
      });
    };
    return [late()];
  }

  async #runTask(task: Task): Promise<void> {
    if (this.state.isFinished(task.name)) return;
    const planned = this.#planned!.tasks[task.name]!;
    const shards = shardsOf(planned.instances);
    let ended = 0;
    const runShard = ({ from, to }: { from: number; to: number }, shard: number): Promise<TaskRunResult> => {
      const indexes = Array.from({ length: to - from }, (_, i) => from + i);
      const suffix = shards.length > 1 ? `.${shard}` : '';
      const running = this.#runInstances(task, indexes, { shard, shards: shards.length, firstAttempt: 1, suffix });
      running.then(
        () => ended++,
        () => {},
      );
      return running;
    };
    const results = await Promise.all(
      shards.map((range, shard) =>
        shard < SHARDS_AT_ONCE
          ? runShard(range, shard)
          : condition(() => ended > shard - SHARDS_AT_ONCE).then(() => runShard(range, shard)),
      ),
    );
    this.state.finished(task.name, joinWinners(results.map((result) => result.winners)), Date.now());
    this.show();
    if (!this.state.startsOthers(task.name)) this.#giveBack();
  }

  async #runInstances(
    task: Task,
    indexes: number[],
    { shard, shards, firstAttempt, suffix }: { shard: number; shards: number; firstAttempt: number; suffix: string },
  ): Promise<TaskRunResult> {
    const { workflowId, runId, startTime } = workflowInfo();
    const { bytes, preferred, nodes, facts, sideInputs } = this.#planned!.tasks[task.name]!;
    const input: TaskMasterRunnerInput = {
      job: {
        workflowId,
        runId,
        name: this.#job.name,
        user: this.#job.user,
        quotaGroup: this.#job.quotaGroup,
        priority: this.state.priority,
        startedAtMs: startTime.getTime(),
      },
      task,
      shard,
      shards,
      instances:
        facts === undefined
          ? { indexes, bytes: indexes.map((i) => bytes[i] ?? 0), preferred: indexes.map((i) => preferred[i] ?? []), nodes }
          : { indexes, bytes, preferred, nodes, facts },
      firstAttempt,
      input: this.#inputOf(task),
      ...(sideInputs ? { sideInputs } : {}),
      output: outputOf(this.#plannedRun, task),
      paused: this.state.isPaused(task.name),
      ...(this.#shortSteps ? { shortSteps: true } : {}),
      ...(this.#timersWait ? { timersWait: true } : {}),
      ...(this.#turns ? { stepsTakeTurns: true } : {}),
    };
    this.#taskMasters++;
    try {
      const name = `${task.name}${suffix}`;
      const result = await (this.#hasTasksInJob ? this.#runInJob(name, input) : this.#runAsChild(name, input));
      this.state.report(task.name, shard, result.progress, result.decisions, Date.now());
      return result;
    } catch (error) {
      // A failed TaskMaster puts its progress into the details of its failure.
      const root = rootCauseOf(error);
      const [failed] = root instanceof ApplicationFailure ? ((root.details ?? []) as [FailedTask?]) : [];
      if (failed?.progress) this.state.report(task.name, shard, { ...failed.progress, running: 0 }, failed.decisions, Date.now());
      throw error;
    } finally {
      this.#taskMasters--;
      this.show();
    }
  }

  async #runInJob(name: string, input: TaskMasterRunnerInput): Promise<TaskRunResult> {
    const owner: TaskOwner = {
      names: () => ({ task: name, siblings: [...this.inJob.keys()].filter((other) => other !== name), ended: [...this.#ended] }),
      report: (master) => {
        this.state.report(input.task.name, input.shard, { ...master.progress }, master.takeNewDecisions(), Date.now());
        this.show();
        return Number.POSITIVE_INFINITY;
      },
      shuffleLost: async (lost) => this.shuffleLost(lost),
      turns: this.#turns,
    };
    beginCountingTask();
    const run = new TaskMasterRunner(input, owner);
    const running = {
      task: input.task.name,
      control: (control: Control) => run.controlled(control),
      repaired: (inputs: InputsRepaired) => run.repaired(inputs),
    };
    this.inJob.set(name, run);
    this.#running.add(running);
    try {
      return await run.main();
    } finally {
      this.inJob.delete(name);
      this.#running.delete(running);
      this.#ended.push(name);
    }
  }

  async #runAsChild(name: string, input: TaskMasterRunnerInput): Promise<TaskRunResult> {
    const { task, shard, shards = 1, firstAttempt, instances } = input;
    const count = instances.indexes.length;
    const part = shards > 1 ? `, part ${shard + 1} of ${shards}` : '';
    const handle = await startChild(fuxiTask, {
      workflowId: `${workflowInfo().workflowId}/${name}${this.#childSuffix}`,
      taskQueue: FEITIAN_QUEUE,
      args: [input],
      parentClosePolicy: ParentClosePolicy.REQUEST_CANCEL,
      staticSummary: `${task.name}: ${count} ${count === 1 ? 'instance' : 'instances'}${part}${firstAttempt > 1 ? ', run again' : ''}`,
    });
    const running = {
      task: task.name,
      control: (control: Control) => handle.signal(controlSignal, control),
      repaired: (inputs: InputsRepaired) => handle.signal(inputsRepairedSignal, inputs),
    };
    this.#running.add(running);
    try {
      return await handle.result();
    } finally {
      this.#running.delete(running);
    }
  }

  get #plannedRun() {
    return { runId: workflowInfo().runId, job: this.#job, planned: this.#planned! };
  }

  #inputOf(task: Task): TaskInput {
    return inputOf(this.#plannedRun, task, (source) => this.state.winners(source));
  }

  // ---- repair of lost shuffle outputs ----

  shuffleLost(lost: Omit<ShuffleLostSignal, 'reader'>): void {
    this.#lost.push(lost);
  }

  /** When outputs of a finished task are lost, only those instances run again. Their readers wait and then continue. */
  async #repairLoop(): Promise<void> {
    for (;;) {
      await condition(() => this.#lost.length > 0 || this.#repairFailure !== undefined);
      if (this.#repairFailure !== undefined) throw this.#repairFailure;
      const { task, instances, generation } = this.#lost.shift()!;
      // Repairs of the same task run one after the other, so that each skips instances that the previous one has repaired. Different tasks are repaired in
      // parallel.
      const before = this.#repairing.get(task) ?? Promise.resolve();
      const repair = before
        .then(() => this.#repair(task, instances, generation))
        .catch((error) => {
          this.#repairFailure ??= error;
        });
      this.#repairing.set(task, repair);
    }
  }

  async #repair(name: string, instances: number[], generation: number): Promise<void> {
    const task = this.#job.tasks[name]!;
    const missing = this.state.stillLost(name, instances, generation);
    if (missing.length > 0) {
      const repair = ++this.#repairs;
      this.state.note(
        name,
        'rerun',
        `${quantity(missing.length, 'output')} of ${name} can no longer be read (instances ${missing.slice(0, 10).join(', ')}${missing.length > 10 ? ', …' : ''}); these instances run again`,
        Date.now(),
      );
      // Start far above all earlier attempt numbers, so that no output path is used twice.
      const firstAttempt = repair * 1_000 + 1;
      const { winners } = await this.#runInstances(task, missing, {
        shard: RERUN_SHARD + repair,
        shards: 1,
        firstAttempt,
        suffix: `.again-${repair}`,
      });
      this.#giveBack();
      this.state.repaired(name, missing, replaceWinners(this.state.winners(name), winners, missing));
    }
    for (const running of this.#running) {
      const reader = this.#job.tasks[running.task]!;
      if (reader.input.kind !== 'shuffle' || !reader.input.from.includes(name)) continue;
      await running.repaired({ input: this.#inputOf(reader), generation: this.state.generation(name) });
    }
  }

  // ---- control by users ----

  pause(paused: boolean, task?: string): Promise<void> {
    this.state.pause(paused, task);
    return this.control((running) => ({ paused: this.state.isPaused(running) }), task);
  }

  setPriority(priority: number): Promise<void> {
    this.state.priority = priority;
    return this.control(() => ({ priority }));
  }

  setBackup(task: string, enabled: boolean): Promise<void> {
    // Also applies to TaskMasters that start later.
    this.#job.tasks[task]!.backup.enabled = enabled;
    return this.control(() => ({ backup: enabled }), task);
  }

  /** Sends a control message to the running TaskMasters of the task `only`, or of all tasks. */
  async control(controlOf: (task: string) => Control, only?: string): Promise<void> {
    this.show();
    const targets = [...this.#running].filter(({ task }) => only === undefined || task === only);
    await Promise.allSettled(targets.map((running) => running.control(controlOf(running.task))));
  }

  // ---- FuxiMaster ----

  /** Releases the containers of ended tasks. A task that starts immediately does this in its first exchange instead, and gets them. */
  #giveBack(): void {
    if (this.#ended.length > 0)
      this.#givingBack.push(CancellationScope.nonCancellable(() => this.#sendEmptyExchange({ ended: [...this.#ended] })));
  }

  /** FuxiMaster has restarted, and waits for every TaskMaster's containers. A job without TaskMasters sends an empty exchange. */
  async resync(epoch: string): Promise<void> {
    for (const task of this.inJob.values()) task.resync(epoch);
    if (this.inJob.size === 0) await this.#sendEmptyExchange({ epoch });
  }

  async #sendEmptyExchange(more: { epoch?: string; ended?: string[] }): Promise<void> {
    const { workflowId, runId } = workflowInfo();
    const { user, quotaGroup, priority } = this.#job;
    const nothing = { grantSeen: 0, resources: { cpu: 1, memoryMiB: 1 }, want: 0, holding: [], avoid: [], prefer: {} };
    const request = {
      taskWorkflowId: workflowId,
      taskRunId: runId,
      sequence: ++this.#exchanges,
      user,
      quotaGroup,
      priority,
      ...nothing,
      ...more,
    };
    await runStep(true, EXCHANGE, (steps) => steps.exchange.executeWithOptions({ summary: 'no more containers held' }, [request]), {
      turns: this.#turns,
    });
  }

  #enter(phase: JobPhase, { isListed = true } = {}): void {
    this.state.phase = phase;
    if (isListed) upsertSearchAttributes([{ key: SEARCH_ATTRIBUTE_KEYS.phase, value: phase }]);
    this.show();
  }

  // ---- end of the job ----

  /** @param again the job is about to restart itself, so it does not count as failed */
  async #cleanUp(failure: unknown, again: boolean): Promise<void> {
    const outcome = failure === undefined ? 'done' : isCancellation(failure) ? 'cancelled' : 'failed';
    if (!again) count('jobs', 1, { outcome });
    if (failure !== undefined) {
      this.state.failed(isCancellation(failure) ? undefined : rootCauseOf(failure).message, Date.now());
      if (again) this.show();
      else this.#enter(isCancellation(failure) ? 'cancelled' : 'failed');
    }
    if (failure !== undefined) this.#giveBack();
    const { runId } = workflowInfo();
    const failed = failure !== undefined && !isCancellation(failure) && !again;
    const left = failed ? { failed, ...this.#finished() } : {};
    const copies = sharedCopies(this.#job);
    const progress = this.state.progress();
    const usage = usageOf(this.#job, progress, Object.keys(this.#planned?.finished?.done ?? {}), (task) =>
      this.state.busy.msOf(task, Date.now()),
    );
    const record = recordOf(this.#document, { outcome, atMs: Date.now(), reason: progress.failure ?? '', usage });
    const input = { runId, ...(copies.length > 0 ? { copies } : {}), ...left, ...(again ? {} : { record }) };
    const summary = `remove the job's private files${failed ? ', except for those of finished tasks' : ''}`;
    const cleaned = await runStep(this.#shortSteps, STEP, (steps) => steps.cleanupJob.executeWithOptions({ summary }, [input]), {
      turns: this.#turns,
    });
    await Promise.all(this.#givingBack);
    if (cleaned?.isUnrecorded) await startReport(record, ParentClosePolicy.ABANDON);
  }

  /** The finished tasks to keep for a retry. Empty if there are none. */
  #finished(): { finished?: FinishedTasks } {
    const { digest, tasks: planned = {} } = this.#planned ?? {};
    const done = this.state.done();
    if (digest === undefined || Object.keys(done).length === 0) return {};
    return { finished: { runId: workflowInfo().runId, digest, planned, done, repairs: this.#repairs } };
  }

  /** Fails the job with the root cause, which tells a person what to do. The chain of causes is kept. */
  #explained(error: unknown): unknown {
    if (isCancellation(error)) return error;
    const root = rootCauseOf(error);
    if (!(root instanceof ApplicationFailure)) return error;
    const reset = `this run was reset in Temporal to a point after its planning, but the private files of the previous run are deleted; reset it to event ${this.#plannedAtEvent} instead. The failure was: `;
    return ApplicationFailure.create({
      nonRetryable: true,
      type: root.type ?? 'JobFailed',
      message: `${this.#inheritsPlan ? reset : ''}${root.message}`,
      details: root.details ?? [],
      cause: error instanceof ChildWorkflowFailure ? error : undefined,
    });
  }
}
