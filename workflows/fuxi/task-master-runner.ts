/**
 * Runs the instances of one task (or of one shard, a part of it) in containers that FuxiMaster grants. The pure class `TaskMaster` decides, and this
 * class acts: one activity per batch of attempts on the task queue of the node's Tubo, and an `exchange` activity, which tells FuxiMaster what the
 * task wants and holds. It runs in the job's workflow, or in a child workflow (fuxi-task.ts).
 */

import {
  ActivityCancellationType,
  ActivityFailure,
  ApplicationFailure,
  CancellationScope,
  condition,
  isCancellation,
  log,
  proxyActivities,
  TimeoutFailure,
  workflowInfo,
} from '@temporalio/workflow';
import type { NodeActivities } from '../../activities/index.ts';
import { quantity } from '../../services/base/units.ts';
import type { AttemptId } from '../../services/fuxi/attempt-contract.ts';
import { RESUME_TIMEOUT_MS } from '../../services/fuxi/attempt-contract.ts';
import type {
  AttemptReport,
  BatchResult,
  FailureFacts,
  FollowersOutcome,
  PartialSignal,
  UsedFiles,
  WrittenTable,
} from '../../services/fuxi/batch-contract.ts';
import { type Resources, type SideInputs, type TaskInput, type TaskOutput, tuboQueue, type Winners } from '../../services/fuxi/contract.ts';
import { encodeProgram } from '../../services/fuxi/core/document/encoding.ts';
import type { Task } from '../../services/fuxi/core/document/job.ts';
import type { FinishedPart } from '../../services/fuxi/core/job-master/finished-instances.ts';
import { briefly } from '../../services/fuxi/core/job-master/warnings.ts';
import { withPackableGpus } from '../../services/fuxi/core/node/devices.ts';
import { rangesOf } from '../../services/fuxi/core/plan/instance-ranges.ts';
import type { InstanceInputs } from '../../services/fuxi/core/plan/planned-job.ts';
import type { TaskSettings } from '../../services/fuxi/core/plan/task-settings.ts';
import { joinUsedFiles } from '../../services/fuxi/core/reuse/used-files.ts';
import type { TaskFailure } from '../../services/fuxi/core/task-master/decisions.ts';
import { batchGrowthOf } from '../../services/fuxi/core/task-master/long-batches.ts';
import { joinFailures } from '../../services/fuxi/core/task-master/task-limits.ts';
import { type Batch, type Decisions, TaskMaster } from '../../services/fuxi/core/task-master/task-master.ts';
import type { ContainersLostSignal, Exchange, GiveBackSignal, GrantSignal } from '../../services/fuxi/master-contract.ts';
import type { Decision, FailedInstance, TaskProgress } from '../../services/fuxi/progress-contract.ts';
import { rootCauseOf } from '../root-cause.ts';
import type { Control, InputsRepaired, ShuffleLostSignal } from './messages.ts';
import { countMetric } from './metrics.ts';
import { resumeAfter } from './resume-batch.ts';
import { batchTimeouts, RunningBatches } from './running-batches.ts';
import { exchangeOf, runStep } from './short-steps.ts';

export interface TaskMasterRunnerInput {
  job: {
    workflowId: string;
    runId: string;
    name: string;
    renamedFrom?: string[];
    user: string;
    quotaGroup: string;
    priority: number;
    startedAtMs?: number;
  };
  task: Task;
  /** The document's resources, if the task starts with more. It falls back to them if it can't get that. */
  declared?: Resources;
  shard: number;
  /** Number of TaskMasters of this task. @default 1 */
  shards?: number;
  /** For a large task: how many of its containers the cluster could run at once when it was planned. */
  slots?: number | undefined;
  /** For a child workflow: see `reportPaceOf`. @default 1 */
  reportPace?: number;
  /** Instance numbers, with their input sizes and preferred nodes in parallel arrays. Large arrays are in the Pangu file `facts` instead. */
  instances: InstanceInputs & { indexes: number[]; facts?: string };
  firstAttempt: number;
  settings?: TaskSettings;
  /** This TaskMaster's share of the task's `atOnce`, and how many of the task's instances may fail. */
  atOnce?: number;
  failuresAllowed?: number;
  slicesMax?: number;
  /** Its complete instances are kept, also if the task fails. */
  keepsInstances?: true;
  backsOff?: true;
  input: TaskInput;
  sideInputs?: SideInputs;
  output: TaskOutput;
  paused: boolean;
}

export interface TaskRunResult {
  winners: Winners;
  /** The instances that failed as `mayFail` allows, if there are any. */
  failed?: FailedInstance[];
  table?: WrittenTable | undefined;
  followed?: FollowersOutcome | undefined;
  report?: AttemptReport | undefined;
  used?: UsedFiles | undefined;
  /** Set if attempts have run out of memory: what was enough. */
  grownMiB?: number;
  /** Set if it `keepsInstances`. */
  finished?: FinishedPart | undefined;
  progress: TaskProgress;
  decisions: Decision[];
}

/** What a failed TaskMaster puts into `details[0]` of its ApplicationFailure. */
interface FailedTask {
  task: string;
  progress: TaskProgress;
  decisions: Decision[];
  facts?: FailureFacts;
}

export function failedTaskOf(error: unknown): FailedTask | undefined {
  const root = rootCauseOf(error);
  return root instanceof ApplicationFailure ? (root.details?.[0] as FailedTask | undefined) : undefined;
}

export const EXCHANGE_OPTIONS = {
  startToCloseTimeout: '10 seconds',
  retry: { initialInterval: '200 milliseconds', maximumInterval: '3 seconds' },
} as const;

/** The job that a task belongs to. */
export interface TaskOwner {
  /** Set only if the TaskMaster runs inside the job's workflow; the job then releases its containers. Returns the task names for an exchange. */
  names?: (() => Pick<Exchange, 'task' | 'siblings' | 'ended'>) | undefined;
  /** Reports progress after each change. @returns when to call again if the report was deferred, or else Infinity */
  report(master: TaskMaster, ended: boolean): number;
  /** Asks the job to reproduce lost outputs of an earlier task. Rejects if the job can't be signalled. */
  shuffleLost(lost: Omit<ShuffleLostSignal, 'reader'>): Promise<void>;
}

export class TaskMasterRunner {
  readonly master: TaskMaster;
  /** When FuxiMaster last granted it a container. */
  grantedAtMs: number | undefined;
  readonly #input: TaskMasterRunnerInput;
  readonly #owner: TaskOwner;
  readonly #batches = new RunningBatches();
  /** The batches that are installing libraries. */
  readonly #installing = new Set<number>();
  /** The union of what the successful attempts have read, once there is one. */
  #used: (UsedFiles | undefined)[] = [];
  #report: AttemptReport | undefined;
  #dirty = true;
  /** Attempts on lost nodes, which could not be killed. The next exchange revokes their tokens. */
  #toRevoke: AttemptId[] = [];
  #taskInput: TaskInput;
  #inputRepairs = 0;
  #priority: number;
  #sequence = 0;
  #epoch = '';
  #grantSeen = 0;
  #hasExchanged = false;
  /** No exchange has been sent since the last `resync`. */
  #owesExchange = false;
  /** Grants that arrived out of order and wait for their predecessors. */
  #earlyGrants: GrantSignal[] = [];
  /** Number of exchanges that are currently running as local activities. */
  #localExchanges = 0;
  /** Number of finished instances that the metric `instances` already includes. */
  #countedDone = 0;
  #countedRetries = 0;

  constructor(input: TaskMasterRunnerInput, owner: TaskOwner) {
    const { task, instances } = input;
    this.#input = input;
    this.#owner = owner;
    this.#taskInput = input.input;
    this.#priority = input.job.priority;
    this.master = new TaskMaster(
      {
        task: task.name,
        instances: instances.indexes.map((index, i) => ({
          index,
          bytes: instances.bytes[i] ?? 0,
          preferred: (instances.preferred[i] ?? []).map((node) => instances.nodes[node]!),
        })),
        maxAttempts: task.maxAttempts,
        backup: task.backup,
        ...(task.gang ? { gang: true } : {}),
        atOnce: input.atOnce,
        failuresAllowed: input.failuresAllowed,
        slicesMax: input.slicesMax,
        batchGrowth: batchGrowthOf({ ...input, instances: instances.indexes.length }),
        retryDelayMs: task.retryDelayMs,
        backsOff: input.backsOff,
        memory: { initialMiB: task.resources.memoryMiB, maxMiB: task.memoryMiBMax, declaredMiB: input.declared?.memoryMiB },
        firstAttempt: input.firstAttempt,
        queryMayFail: task.program.kind === 'sql' && task.mayFail !== undefined,
      },
      Date.now(),
    );
    this.master.pause(input.paused);
  }

  get finished(): FinishedPart | undefined {
    const { master } = this;
    return this.#input.keepsInstances && { done: rangesOf(master.completeInstances), winners: master.winners, used: this.#used[0] };
  }

  get #resources(): Resources {
    const { task, declared } = this.#input;
    return { ...withPackableGpus(this.master.hasFallenBack ? declared! : task.resources), memoryMiB: this.master.memoryMiB };
  }

  #applyEvent(apply: () => void): void {
    apply();
    this.#dirty = true;
  }

  onContainersLost({ containers, reason }: ContainersLostSignal): void {
    this.#applyEvent(() => this.master.lose(containers, reason, Date.now()));
    this.#batches.lose(containers);
  }

  onPreemption(wanted: GiveBackSignal): void {
    this.#applyEvent(() => this.master.giveBack(wanted, Date.now()));
  }

  isRunningBatch({ batch, container }: Pick<PartialSignal, 'batch' | 'container'>): boolean {
    return this.#batches.containerOf(batch) === container;
  }

  onPartialResults(signal: PartialSignal): void {
    const { batch, results, used, released, isInstalling, wait, left, mirrored } = signal;
    if (mirrored) return;
    if (wait) this.master.recordWait(batch, wait, Date.now());
    this.#recordResults({ results, used });
    if (left) this.#applyEvent(() => this.master.divide(batch, left, Date.now()));
    else if (isInstalling === undefined) this.#applyEvent(() => this.master.partial(batch, results, released, Date.now()));
    else if (this.#batches.containerOf(batch)) this.#applyEvent(() => this.#setInstalling(batch, isInstalling));
  }

  #recordResults({ results, used }: BatchResult): void {
    for (const result of results) if (result.ok && result.report) this.#report = result.report;
    if (results.some(({ ok }) => ok)) this.#used = [joinUsedFiles([...this.#used, used])];
  }

  #finishBatch({ id }: Batch, result: BatchResult): void {
    this.#recordResults(result);
    this.master.finish(id, result.results, Date.now());
  }

  #setInstalling(batch: number, isInstalling: boolean): void {
    if (isInstalling) this.#installing.add(batch);
    else this.#installing.delete(batch);
    if (this.#installing.size > 0) this.master.progress.installing = this.#installing.size;
    else delete this.master.progress.installing;
  }

  /** Applies grants in the order of their numbers. They arrive in replies and as signals, so one can overtake another. */
  onGrant(grant: GrantSignal): void {
    if (this.#isOutdated(grant.epoch)) return;
    this.#enterEpoch(grant.epoch);
    if (grant.number <= this.#grantSeen) return;
    if (grant.number > this.#grantSeen + 1) {
      this.#earlyGrants.push(grant);
      return;
    }
    this.#grantSeen = grant.number;
    this.grantedAtMs = Date.now();
    this.#applyEvent(() => this.master.grant(grant.containers, grant.memoryMiB));
    const next = this.#earlyGrants.find(({ number }) => number === grant.number + 1);
    if (next) this.onGrant(next);
  }

  /** Fencing: a deposed FuxiMaster that has not noticed yet can still send messages with its old epoch. */
  #isOutdated(epoch: string): boolean {
    return Number(epoch) < Number(this.#epoch);
  }

  #enterEpoch(epoch: string): void {
    if (epoch === this.#epoch) return;
    this.#epoch = epoch;
    this.#grantSeen = 0;
    this.#earlyGrants = [];
  }

  /** FuxiMaster has restarted with a new epoch, so it needs a full exchange, and grant numbers start again. */
  resync(epoch: string): void {
    if (this.#isOutdated(epoch)) return;
    this.#enterEpoch(epoch);
    this.#owesExchange = true;
    this.#applyEvent(() => this.master.resync());
  }

  onInputRepaired({ input, generation }: InputsRepaired): void {
    this.#taskInput = input;
    this.#inputRepairs = generation;
    this.#applyEvent(() => this.master.onInputRepaired(generation));
  }

  applyControls({ paused, priority, backup, retry }: Control): void {
    this.#applyEvent(() => {
      if (backup !== undefined) this.master.setBackup(backup);
      if (retry !== undefined) this.master.retry(retry, Date.now());
      if (paused !== undefined) this.master.pause(paused);
      if (priority === undefined || priority === this.#priority) return;
      this.#priority = priority;
      this.master.resync();
    });
  }

  /** After each event or timer, asks the TaskMaster what to start and cancel. Retries and backup attempts are among the batches that it starts. */
  async main(): Promise<TaskRunResult> {
    try {
      for (;;) {
        this.#dirty = false;
        const decisions = this.master.decide(Date.now());
        this.#countDone();
        this.#carryOut(decisions);
        const reportAtMs = this.#owner.report(this.master, decisions.outcome !== undefined);
        if (decisions.outcome) countMetric('tasks', 1, { outcome: decisions.outcome.kind });
        if (decisions.outcome?.kind === 'failed') throw this.#failure(decisions.outcome);
        if (decisions.outcome) break;
        const wakeAtMs = Math.min(reportAtMs, decisions.wakeAtMs ?? Number.POSITIVE_INFINITY);
        const waitMs = wakeAtMs === Number.POSITIVE_INFINITY ? undefined : Math.max(1, wakeAtMs - Date.now());
        // Start no timer while an exchange runs as a local activity (see short-steps.ts), which ends within seconds.
        if (waitMs === undefined || this.#localExchanges > 0) await condition(() => this.#dirty);
        else
          await condition(() => this.#dirty, waitMs, {
            summary: `${this.#input.task.name}: ${this.#waitSummary()}`,
          });
      }
    } finally {
      await CancellationScope.nonCancellable(() => this.#shutDown());
    }
    const { winners, progress, table, followed, failedInstances: failed } = this.master;
    return {
      winners,
      table,
      followed,
      used: this.#used[0],
      report: this.#report,
      ...(this.finished && { finished: this.finished }),
      ...(this.master.memoryMiB > this.#input.task.resources.memoryMiB && { grownMiB: this.master.memoryMiB }),
      ...(failed.length > 0 ? { failed: joinFailures([failed]) } : {}),
      progress: { ...progress, finishedAtMs: Date.now() },
      decisions: this.master.takeNewDecisions(),
    };
  }

  #carryOut({ start, cancel, exchange, lost }: Decisions): void {
    for (const id of cancel) this.#batches.cancel(id);
    for (const batch of start) this.#start(batch);
    // A new FuxiMaster needs its answer also if the task ends before that is delivered.
    if (exchange && this.#owesExchange) void CancellationScope.nonCancellable(() => this.#askForContainers(exchange));
    else if (exchange) void this.#askForContainers(exchange);
    for (const { task, instances } of lost)
      void this.#owner
        .shuffleLost({ task, instances, generation: this.#inputRepairs })
        .catch((error) => this.#failOnLostSignal(task, error));
  }

  /** Fails the task if the job could not be told about lost inputs. Only the job can reproduce them, so the task would wait forever. */
  #failOnLostSignal(task: string, error: unknown): void {
    logAndIgnore(error);
    if (isCancellation(error)) return;
    const reason = error instanceof Error ? error.message : String(error);
    this.#applyEvent(() => this.master.giveUp('ShuffleLost', `outputs of ${task} are lost, and the job could not be told: ${reason}`));
  }

  #countDone(): void {
    const { done } = this.master.progress;
    if (done > this.#countedDone) countMetric('instances', done - this.#countedDone);
    this.#countedDone = done;
  }

  #start(batch: Batch): void {
    // Slices take attempt numbers too, so they can't show a retry.
    const retries = this.#input.slicesMax
      ? this.master.progress.failedAttempts - this.#countedRetries
      : batch.attempts.filter(({ attempt, backup }) => attempt > this.#input.firstAttempt && !backup).length;
    this.#countedRetries += retries;
    const backups = batch.attempts.filter(({ backup }) => backup).length;
    if (retries > 0) countMetric('retries', retries);
    if (backups > 0) countMetric('backups', backups);
    const onEnd = (): void => this.#applyEvent(() => this.#setInstalling(batch.id, false));
    this.#batches.start(batch, (scope) => this.#followBatch(batch, scope), onEnd);
  }

  async #followBatch(batch: Batch, scope: CancellationScope): Promise<void> {
    const { job, task, settings, instances, sideInputs, output } = this.#input;
    const { workflowId, runId } = workflowInfo();
    const { node } = batch.container;
    const { runBatch, resumeBatch } = proxyActivities<NodeActivities>({
      taskQueue: tuboQueue(node),
      startToCloseTimeout: '30 days',
      ...batchTimeouts(instances.indexes.length),
      retry: { maximumAttempts: 1 },
      cancellationType: ActivityCancellationType.WAIT_CANCELLATION_COMPLETED,
    });
    const request = {
      job: {
        workflowId: job.workflowId,
        runId: job.runId,
        name: job.name,
        renamedFrom: job.renamedFrom,
        user: job.user,
        quotaGroup: job.quotaGroup,
      },
      task: task.name,
      taskWorkflowId: workflowId,
      taskRunId: runId,
      batch: batch.id,
      container: batch.container,
      resources: this.#resources,
      program: encodeProgram(task.program),
      ...settings,
      ...(task.gang ? { gang: { size: instances.indexes.length, round: batch.attempts[0]!.attempt } } : {}),
      ...(task.package === undefined ? {} : { package: task.package }),
      ...(task.programs === undefined ? {} : { programs: task.programs }),
      ...(task.image === undefined ? {} : { image: task.image, imageDigest: task.imageDigest, imageLogin: task.imageLogin }),
      ...(task.network === undefined ? {} : { network: task.network }),
      ...(task.variables ? { variables: task.variables } : {}),
      input: this.#taskInput,
      ...(sideInputs ? { sideInputs } : {}),
      output,
      attempts: batch.attempts,
      ...((task.program.kind === 'function' || task.resources.slots) && !this.master.hasWaitingInstances ? { isLast: true } : {}),
      budgetMs: this.master.budgetMsOf(batch),
    };
    const [summary, scheduledAtMs] = [this.#summary(batch), Date.now()];
    const resume = () => resumeBatch.executeWithOptions({ summary, scheduleToStartTimeout: RESUME_TIMEOUT_MS }, [request, scheduledAtMs]);
    try {
      const result: BatchResult = await scope.run(() =>
        runBatch.executeWithOptions({ summary }, [request]).catch((error) => resumeAfter(error, resume)),
      );
      this.#finishBatch(batch, result);
    } catch (error) {
      this.#batchFailed(batch, error);
    }
  }

  #batchFailed(batch: Batch, error: unknown): void {
    const cause = error instanceof ActivityFailure ? error.cause : error;
    const { node } = batch.container;
    if (cause instanceof ApplicationFailure && cause.type === 'AttemptFailed') {
      this.#finishBatch(batch, cause.details![0] as BatchResult);
    } else if (isCancellation(error)) {
      this.master.finish(batch.id, [], Date.now());
    } else if (cause instanceof TimeoutFailure) {
      this.#queueRevocation(batch.attempts);
      this.master.fail(batch.id, 'NodeLost', `the Tubo on ${node} did not answer (${cause.timeoutType})`, Date.now());
    } else {
      this.#queueRevocation(batch.attempts);
      this.master.fail(
        batch.id,
        'NodeLost',
        `the Tubo on ${node} failed: ${cause instanceof Error ? cause.message : String(cause)}`,
        Date.now(),
      );
    }
  }

  #queueRevocation(attempts: Batch['attempts']): void {
    const { job, task } = this.#input;
    for (const { instance, attempt } of attempts) this.#toRevoke.push({ runId: job.runId, task: task.name, instance, attempt });
  }

  /** Sends FuxiMaster everything that this task wants and holds. The sequence number lets it ignore older exchanges that arrive late. */
  async #askForContainers(exchanged: NonNullable<Decisions['exchange']>): Promise<void> {
    const { task, job } = this.#input;
    const { workflowId, runId } = workflowInfo();
    this.#hasExchanged = true;
    this.#owesExchange = false;
    this.#queueRevocation(this.#batches.takeLostAttempts());
    const toRevoke = this.#toRevoke;
    this.#toRevoke = [];
    const request = {
      taskWorkflowId: workflowId,
      taskRunId: runId,
      ...this.#owner.names?.(),
      sequence: ++this.#sequence,
      epoch: this.#epoch,
      grantSeen: this.#grantSeen,
      user: job.user,
      quotaGroup: job.quotaGroup,
      priority: this.#priority,
      ...(job.startedAtMs === undefined ? {} : { jobStartedAtMs: job.startedAtMs }),
      resources: this.#resources,
      ...(task.labels ? { labels: task.labels } : {}),
      ...(task.gang ? { gang: true } : {}),
      grantInReply: true,
      ...exchanged,
    };
    let isLocal = true;
    this.#localExchanges++;
    const endLocal = (): void => {
      if (!isLocal) return;
      isLocal = false;
      this.#applyEvent(() => this.#localExchanges--);
    };
    try {
      const summary = `${task.name}: ${exchanged.want > exchanged.holding.length ? `ask for ${quantity(exchanged.want, 'container')}` : 'return unused containers'}`;
      // `never`: why FuxiMaster can never grant the request.
      const answer = await runStep(
        EXCHANGE_OPTIONS,
        (steps) => exchangeOf(steps, request).executeWithOptions({ summary }, toRevoke.length > 0 ? [request, toRevoke] : [request]),
        { onFallback: endLocal },
      );
      this.#applyEvent(() => this.master.acknowledge());
      if (answer.grant) this.onGrant(answer.grant);
      const unsatisfiableReason = request.resources.memoryMiB === this.master.memoryMiB ? answer.never : undefined;
      if (unsatisfiableReason !== undefined) this.#applyEvent(() => this.master.waitsFor(unsatisfiableReason, Date.now()));
    } catch (error) {
      this.#toRevoke.push(...toRevoke);
      logAndIgnore(error);
    } finally {
      endLocal();
    }
  }

  async #shutDown(): Promise<void> {
    await this.#batches.cancelAll();
    this.#queueRevocation(this.#batches.takeLostAttempts());
    const returnAll = (): Promise<void> => this.#askForContainers({ want: 0, holding: [], avoid: [], prefer: {} });
    if ((this.#hasExchanged && !this.#owner.names) || this.#toRevoke.length > 0) await returnAll();
    // A FuxiMaster that has restarted grants nothing while it waits for this answer.
    while (this.#owesExchange && this.#owner.names) await returnAll();
  }

  #summary({ attempts, container }: Batch): string {
    const { task, instances, settings } = this.#input;
    const [first] = attempts;
    const isOnly = instances.indexes.length === 1 && first!.instance === 0;
    const which = isOnly ? '' : ` #${first!.instance}${attempts.length > 1 ? ` and ${attempts.length - 1} more` : ''}`;
    const extra = [
      ...(first!.attempt > this.#input.firstAttempt ? [`attempt ${first!.attempt}`] : []),
      ...(first!.slice ? [`slice ${first!.slice.from}–${first!.slice.to}`] : []),
      ...(first!.backup ? ['backup'] : []),
      ...(settings?.followers && first!.attempt === 1 ? [`then ${briefly(settings.followers.map(({ task }) => task))}`] : []),
    ];
    return [`${task.name}${which} on ${container.node}`, ...extra].join(', ');
  }

  #waitSummary(): string {
    const { running, failedAttempts } = this.master.progress;
    return running > 0 ? 'watch the running attempts' : failedAttempts > 0 ? 'wait before the next attempt' : 'wait for a container';
  }

  #failure({ code, message, facts = {} }: TaskFailure): ApplicationFailure {
    log.warn('task.failed', { task: this.#input.task.name, code, message });
    return ApplicationFailure.create({
      nonRetryable: true,
      type: code,
      message: `${this.#input.task.name}: ${message}`,
      details: [
        {
          task: this.#input.task.name,
          progress: this.master.progress,
          decisions: this.master.takeNewDecisions(),
          facts,
        } satisfies FailedTask,
      ],
    });
  }
}

/** Logs any error of a signal or activity, and drops it. The usual cause is that this workflow or the receiver is ending. */
export function logAndIgnore(error: unknown): void {
  log.debug('message.dropped', { error: String(error) });
}
