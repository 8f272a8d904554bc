/**
 * The logic of a TaskMaster: which attempt runs in which container, what is retried, when a backup (a second attempt for a slow instance) starts, how
 * many containers are needed. It is pure: events come in with the current time (`grant`, `lose`, `partial`, …), and `decide(nowMs)` returns what the
 * workflow should do now, such as sending an exchange, which tells FuxiMaster what the task wants and holds.
 *
 * Attempts are sent to a container in batches, and run there in turn. An attempt is `open` in its batch until it has a result, and `live` in its
 * instance while it runs. Only the last open attempt of a batch (`alone`) can get a backup. If upstream output was lost, a repair reruns the
 * instances that produced it; `generation` counts the repairs. Only `counted` failures use up `maxAttempts`. Invariants:
 * - an instance is `waiting`, `running` (at least one attempt is running), `awaiting-repair` or `done` (it has one winner, which only the restart
 *   of a gang takes back, or none if it failed as `mayFail` allows);
 * - a container runs at most one batch;
 * - attempt numbers of an instance are never reused, so no two attempts share an output path;
 * - an attempt's result counts only once; later results for it are ignored.
 */

import { assertInvariant } from '../../../base/assert.ts';
import { sum } from '../../../base/sum.ts';
import type { AttemptResult, FollowersOutcome, PartialSignal, WrittenTable } from '../../batch-contract.ts';
import { type Container, type FuxiCode, NO_WINNER, type Winners } from '../../contract.ts';
import type { GiveBackSignal } from '../../master-contract.ts';
import type { Decision, FailedInstance, TaskProgress } from '../../progress-contract.ts';
import { type AttemptWait, describeWaitCause } from '../../wait-contract.ts';
import { type BackupRule, stragglerAgeMs } from './backup.ts';
import type { Batch, RunningBatch } from './batch.ts';
import { blockingWait, recordWait } from './batch-waits.ts';
import { batchBudgetMs } from './batching.ts';
import { ContainerWants } from './container-wants.ts';
import { DecisionLog } from './decision-log.ts';
import type { Decisions, TaskFailure } from './decisions.ts';
import { attemptCauseOf } from './failure-cause.ts';
import { AVOID_NODE_MS, failureKind, isQueryError } from './failure-policy.ts';
import { Gang } from './gang.ts';
import { describeInstance, type Instance, mayRunOn, newInstance, wakeTimesOf } from './instance.ts';
import type { BatchGrowth } from './long-batches.ts';
import { NodeOutcomes } from './node-outcomes.ts';
import { chooseInstances } from './placement.ts';
import { noProgress } from './progress.ts';
import { countFailure, type FailedAttempt, type RetryRules } from './retry-rules.ts';
import { Slices } from './slices.ts';
import { tooManyFailures } from './task-limits.ts';
import { TaskMemory } from './task-memory.ts';
import { expectedMs, noTimings, recordTiming } from './timings.ts';

/** Length of the message of a tolerated failure. The attempt's log has all of it. */
const FAILURE_TEXT_MAX = 200;

export interface TaskMasterOptions extends RetryRules {
  task: string;
  instances: { index: number; bytes: number; preferred: string[] }[];
  backup: BackupRule;
  /** The first attempt's number. @default 1 */
  firstAttempt?: number;
  /** Gang scheduling: all instances start at once, each in its own container, and start again when one of them stops. */
  gang?: boolean;
  /** The most instances that run at once. */
  atOnce?: number | undefined;
  /** How many instances may fail without failing the task. @default 0 */
  failuresAllowed?: number | undefined;
  /** The memory of a container, and how far it may grow. @default it never grows */
  memory?: { initialMiB: number; maxMiB?: number | undefined; declaredMiB?: number | undefined };
  /** Whether the program is a query, and `mayFail` covers its errors. */
  queryMayFail?: boolean;
  /** How many slices it may make (slices.ts). @default 0 */
  slicesMax?: number | undefined;
  /** Set on a large cluster. */
  batchGrowth?: BatchGrowth | undefined;
}

export type { Attempt, Batch } from './batch.ts';
export type { Decisions } from './decisions.ts';

/** `isLeaving`: the container is being preempted, or has the wrong size, so it starts no further batch. */
interface HeldContainer {
  container: Container;
  batch?: number;
  isLeaving?: true;
}

/** The attempt's age counts from `sinceMs`, and it is a straggler (`overdue`) from the age `limitMs` on. */
interface BackupCandidate {
  batch: RunningBatch;
  instance: Instance;
  sinceMs: number;
  limitMs: number;
  overdue: boolean;
}

export class TaskMaster {
  readonly #options: TaskMasterOptions;
  readonly #instances: Map<number, Instance>;
  readonly #containers = new Map<string, HeldContainer>();
  readonly #batches = new Map<number, RunningBatch>();
  readonly #timings = noTimings();
  readonly #nodes = new NodeOutcomes();
  #nextBatch = 1;
  #generation = 0;
  readonly #wants = new ContainerWants();
  #batchesToCancel: number[] = [];
  #lostInputs = new Map<string, Set<number>>();
  #failure: TaskFailure | undefined;
  #paused = false;
  #backup: BackupRule;
  #doneCount = 0;
  /** FuxiMaster does not know this TaskMaster yet, which needs no exchange while its first attempt runs in an inherited container. */
  #isUnannounced = false;
  /** The table of the winning attempt of instance 0, if it has described one. */
  table: WrittenTable | undefined;
  /** What the winning attempt says about its followers. */
  followed: FollowersOutcome | undefined;
  readonly #memory: TaskMemory;
  readonly #gang: Gang | undefined;
  readonly #slices: Slices;
  readonly #log = new DecisionLog();
  readonly failedInstances: FailedInstance[] = [];
  readonly progress: TaskProgress;
  readonly decisions: readonly Decision[] = this.#log.latest;

  constructor(options: TaskMasterOptions, nowMs: number) {
    this.#options = options;
    this.#backup = options.backup;
    this.#slices = new Slices(options.slicesMax ?? 0);
    this.#memory = new TaskMemory(options.memory?.initialMiB ?? 0, options.memory?.maxMiB, options.memory?.declaredMiB);
    const lastAttempt = (options.firstAttempt ?? 1) - 1;
    this.#instances = new Map(
      options.instances.map(({ index, bytes, preferred }) => [index, newInstance(index, bytes, preferred, lastAttempt)]),
    );
    this.#gang = options.gang ? new Gang([...this.#instances.values()]) : undefined;
    const bytesInTotal = options.instances.reduce((sum, instance) => sum + instance.bytes, 0);
    this.progress = { ...noProgress(options.instances.length, bytesInTotal), startedAtMs: nowMs };
  }

  // ---- events ----

  /** @param memoryMiB the size of the containers. They are released if the task's memory has grown since they were requested. */
  grant(containers: Container[], memoryMiB = this.memoryMiB): void {
    const isOutdated = memoryMiB < this.memoryMiB;
    if (!isOutdated) this.#memory.confirm();
    delete this.progress.waits;
    for (const container of containers)
      if (!this.#containers.has(container.id))
        this.#containers.set(container.id, { container, ...(isOutdated ? { isLeaving: true } : {}) });
  }

  /** Takes over the container of an earlier task of the job. */
  inherit(container: Container): void {
    this.grant([container]);
    this.#isUnannounced = true;
  }

  /** Containers were lost. Attempts that ran in them fail with `NodeLost`. */
  lose(ids: string[], reason: string, nowMs: number): void {
    for (const id of ids) {
      const held = this.#containers.get(id);
      if (!held) continue;
      this.#containers.delete(id);
      if (held.batch !== undefined) {
        this.#batchesToCancel.push(held.batch);
        this.#failOpen(held.batch, 'NodeLost', reason, nowMs);
      }
      this.#releaseIncompleteGang();
    }
  }

  /** Handles a preemption. Attempts that are killed for it run again, and do not count as failed. */
  giveBack({ containers, reason, kill }: GiveBackSignal, nowMs: number): void {
    for (const id of containers) {
      const held = this.#containers.get(id);
      if (!held) continue;
      held.isLeaving = true;
      this.#releaseIncompleteGang();
      if (!kill || held.batch === undefined) continue;
      this.#gang?.interrupt();
      this.#batchesToCancel.push(held.batch);
      this.#note(nowMs, 'give-back', `the program on ${held.container.node} is killed, and runs again later: ${reason}`);
    }
  }

  /** Records the results so far of a batch that is still running. The instances in `released` were not started and wait again. */
  partial(batchId: number, results: AttemptResult[], released: number[], nowMs: number): void {
    const batch = this.#batches.get(batchId);
    if (!batch) return;
    for (const result of results) this.#settle(batch, result, nowMs);
    for (const index of released) this.#release(batch, index, nowMs, 'not begun');
    batch.alone = batch.open.length <= 1;
  }

  /** The running attempt of a batch waits for libraries, an image or a lock, or has stopped waiting. */
  recordWait(batchId: number, wait: AttemptWait, nowMs: number): void {
    const batch = this.#batches.get(batchId);
    if (batch) recordWait(batch.waits, wait, nowMs);
  }

  /** A running attempt leaves units to others. */
  divide(batchId: number, { instance, attempt, rest }: NonNullable<PartialSignal['left']>, nowMs: number): void {
    const batch = this.#batches.get(batchId);
    if (!batch?.open.some((open) => open.instance === instance && open.attempt === attempt)) return;
    const undivided = [...this.#instances.values()].filter((each) => each.state !== 'done' && !this.#slices.isDivided(each));
    const because = this.#slices.cut(this.#instanceIn(batch, instance), rest, undivided.length);
    if (because) this.#note(nowMs, 'divide', because);
  }

  /** The batch ended with these results. Attempts without a result did not run. */
  finish(batchId: number, results: AttemptResult[], nowMs: number): void {
    const batch = this.#batches.get(batchId);
    if (!batch) return;
    for (const result of results) this.#settle(batch, result, nowMs);
    for (const attempt of [...batch.open]) this.#release(batch, attempt.instance, nowMs);
    this.#close(batch);
  }

  /** The batch's activity failed as a whole, so neither its node nor its container can be trusted. */
  fail(batchId: number, code: FuxiCode, message: string, nowMs: number): void {
    const batch = this.#batches.get(batchId);
    if (!batch) return;
    this.#failOpen(batchId, code, message, nowMs);
    this.#containers.delete(batch.container.id);
    this.#wants.forget(); // FuxiMaster counts the container as ours until the next exchange
  }

  /** A repair has produced the lost inputs again. */
  onInputRepaired(generation: number): void {
    this.#generation = generation;
    for (const instance of this.#instances.values()) if (instance.state === 'awaiting-repair') instance.state = 'waiting';
  }

  /** FuxiMaster restarted or the request changed: send a full exchange. */
  resync(): void {
    this.#isUnannounced = false;
    this.#wants.forget();
  }

  /** FuxiMaster has received the last exchange. */
  acknowledge(): void {
    this.#wants.acknowledge();
  }

  /** Records why the task waits: no node of the cluster is large enough at present. It does not fail, because larger nodes may be added. */
  waitsFor(reason: string, nowMs: number): void {
    if (this.#memory.shrink()) {
      this.#note(nowMs, 'memory', `the task stays at ${this.memoryMiB} MiB, because it can't get more: ${reason}`);
      return this.#wants.forget();
    }
    if (this.progress.waits === reason) return;
    this.progress.waits = reason;
    this.#note(nowMs, 'wait', reason);
  }

  pause(paused: boolean): void {
    this.#paused = paused;
  }

  setBackup(enabled: boolean): void {
    this.#backup = { ...this.#backup, enabled };
  }

  /** Kills the running attempts of an instance, so that it starts again, elsewhere if possible. Does nothing if none runs. */
  retry(index: number, nowMs: number): void {
    const attempts = this.#work.flatMap((each) => (each.index === index && each.state === 'running' ? [...each.live.values()] : []));
    if (attempts.length === 0) return;
    this.#gang?.interrupt();
    const nodes = attempts.map(({ node }) => node);
    for (const attempt of attempts) {
      this.#batchesToCancel.push(attempt.batch);
      attempt.leavesNode = true;
    }
    this.#note(nowMs, 'asked', `instance ${index} on ${nodes.join(' and ')} is killed and starts again, as a user asked for it`);
  }

  takeNewDecisions(): Decision[] {
    return this.#log.takeUnreported();
  }

  /** How long a batch may run before its node returns the attempts that have not started. */
  budgetMsOf({ attempts }: Batch): number {
    const bytes = attempts.map(({ instance }) => this.#instances.get(instance)!.bytes);
    return batchBudgetMs(bytes, this.#timings);
  }

  get holding(): Container[] {
    return [...this.#containers.values()].map((held) => held.container);
  }

  /** The only container of a task that has succeeded without any failure, unless FuxiMaster wants it back or may grant more. */
  get spare(): Container | undefined {
    const [held, ...others] = this.#containers.values();
    const isClean = this.#doneCount === this.#instances.size && this.progress.failedAttempts + this.progress.backups === 0;
    const isSettled = this.#isUnannounced || this.#wants.isSettledAtOne;
    return isClean && isSettled && !this.hasFallenBack && others.length === 0 && !held?.isLeaving ? held?.container : undefined;
  }

  /** The memory of the containers that the task wants now. */
  get memoryMiB(): number {
    return this.#memory.currentMiB;
  }

  get hasFallenBack(): boolean {
    return this.#memory.hasFallenBack;
  }

  get hasWaitingInstances(): boolean {
    return this.#work.some(({ state }) => state !== 'running' && state !== 'done');
  }

  /** All that can have attempts. */
  get #work(): Instance[] {
    return [...this.#instances.values(), ...this.#slices.open];
  }

  #instanceIn(batch: RunningBatch, index: number): Instance {
    return batch.slice ?? this.#instances.get(index)!;
  }

  /** The instances that are done, and have neither failed nor rejected a row. */
  get completeInstances(): number[] {
    const failed = new Set(this.failedInstances.map(({ instance }) => instance));
    return [...this.#instances.values()].flatMap(({ index, state }) => (state === 'done' && !failed.has(index) ? index : []));
  }

  get winners(): Winners {
    const first = this.#options.firstAttempt ?? 1;
    const exceptions: Record<string, number> = {};
    for (const { index, winner } of this.#instances.values()) if (winner !== undefined && winner !== first) exceptions[index] = winner;
    return { instances: this.#instances.size, first, exceptions };
  }

  // ---- decisions ----

  decide(nowMs: number): Decisions {
    const wakeTimes: number[] = [];
    const start: Batch[] = [];
    this.#slices.holdInstances();
    if (this.#gang && !this.#failure) this.#maybeStopGang(this.#gang, nowMs);
    const held = this.#paused || this.#waitsForRepair() || this.#gang?.state === 'stopping';
    if (!this.#failure && !held) {
      if (this.#gang) this.#startGang(this.#gang, nowMs, start, wakeTimes);
      else this.#startWaiting(nowMs, start, wakeTimes);
      this.#startBackups(nowMs, start, wakeTimes);
      if (this.#options.slicesMax) this.#orderSlices(start);
    }
    const cancel = this.#batchesToCancel.splice(0);
    const lost = [...this.#lostInputs].map(([task, instances]) => ({ task, instances: [...instances].sort((a, b) => a - b) }));
    this.#lostInputs.clear();
    this.progress.running = this.#work.filter((instance) => instance.state === 'running').length;
    this.progress.containers = this.#containers.size;
    this.#showBlockingWait(nowMs);

    const decided: Decisions = { start, cancel, lost };
    if (this.#failure) decided.outcome = { kind: 'failed', ...this.#failure };
    else if (this.#doneCount === this.#instances.size) decided.outcome = { kind: 'done' };
    else {
      const exchange = this.#askForContainers(nowMs, wakeTimes, held);
      if (exchange) decided.exchange = exchange;
    }
    const next = wakeTimes.filter((at) => at > nowMs).sort((a, b) => a - b)[0];
    if (next !== undefined) decided.wakeAtMs = next;
    return decided;
  }

  #showBlockingWait(nowMs: number): void {
    const { progress } = this;
    const batches = [...this.#batches.values()].map(({ waits }) => waits);
    const wait = blockingWait(batches, this.#options.gang === true);
    if (wait) {
      progress.waits = `needs ${describeWaitCause(wait)}`;
      if (progress.waitKind !== wait.kind) this.#note(nowMs, 'wait', progress.waits);
      progress.waitKind = wait.kind;
    } else if (progress.waitKind) {
      delete progress.waits;
      delete progress.waitKind;
    }
  }

  /** New attempts wait during a repair, since most instances read the lost input too, and the repair needs the containers. */
  #waitsForRepair(): boolean {
    return [...this.#instances.values()].some(({ state }) => state === 'awaiting-repair');
  }

  #startWaiting(nowMs: number, start: Batch[], wakeTimes: number[]): void {
    let waiting: Instance[] = [];
    for (const instance of this.#work) {
      if (instance.state !== 'waiting') continue;
      wakeTimes.push(...wakeTimesOf(instance, nowMs));
      if (instance.notBeforeMs <= nowMs) waiting.push(instance);
    }
    const badNodes = this.#nodes.nodesToAvoid();
    for (const held of this.#containers.values()) {
      if (waiting.length === 0 || this.#isAtLimit()) return;
      const { node } = held.container;
      if (held.batch !== undefined || held.isLeaving || badNodes.includes(node)) continue;
      const chosen = chooseInstances(waiting, node, nowMs, {
        containers: this.#containers.size,
        running: this.#batches,
        timings: this.#timings,
        growth: this.#options.batchGrowth,
      });
      if (chosen.length === 0) continue;
      start.push(this.#begin(held, chosen, false, nowMs));
      waiting = waiting.filter((instance) => instance.state === 'waiting');
    }
  }

  #orderSlices(start: readonly Batch[]): void {
    const waiting = [...this.#instances.values()].filter(({ state }) => state === 'waiting').length;
    for (const { id, attempts } of start)
      for (const attempt of attempts)
        Object.assign(attempt, this.#slices.orderFor(this.#instanceIn(this.#batches.get(id)!, attempt.instance), waiting));
  }

  #isAtLimit(): boolean {
    return this.#batches.size >= (this.#options.atOnce ?? Number.POSITIVE_INFINITY);
  }

  #startGang(gang: Gang, nowMs: number, start: Batch[], wakeTimes: number[]): void {
    const instances = [...this.#instances.values()];
    const containers = this.#usableContainers();
    wakeTimes.push(...instances.map(({ notBeforeMs }) => notBeforeMs));
    if (!gang.maybeStart(containers.length, nowMs)) return;
    for (const [i, instance] of instances.entries()) start.push(this.#begin(containers[i]!, [instance], false, nowMs));
  }

  #maybeStopGang(gang: Gang, nowMs: number): void {
    const stopped = gang.maybeStop();
    if (stopped) {
      this.#batchesToCancel.push(...this.#batches.keys());
      this.#note(nowMs, 'gang', `instance ${stopped.index} has stopped, so all ${this.#instances.size} instances start again`);
    }
    if (gang.state !== 'stopping' || this.#batches.size > 0) return;
    if (gang.cause) this.#handleFailure(gang.cause, nowMs);
    gang.endRound();
    this.#releaseIncompleteGang();
    this.#doneCount = 0;
    const lostMs = (this.progress.lostMs ?? 0) + this.progress.attemptMs;
    Object.assign(this.progress, { done: 0, bytesIn: 0, bytesOut: 0, recordsIn: 0, recordsOut: 0, attemptMs: 0, lostMs });
  }

  /** Two gangs that each kept some containers could wait for each other forever. So one that lacks any asks for all of them anew. */
  #releaseIncompleteGang(): void {
    const usable = this.#usableContainers();
    if (this.#gang?.state === 'idle' && usable.length < this.#instances.size) for (const held of usable) held.isLeaving = true;
  }

  #usableContainers(): HeldContainer[] {
    return [...this.#containers.values()].filter(({ isLeaving }) => !isLeaving);
  }

  #startBackups(nowMs: number, start: Batch[], wakeTimes: number[]): void {
    for (const { batch, instance, sinceMs, limitMs, overdue } of this.#backupCandidates(nowMs)) {
      if (!overdue) {
        wakeTimes.push(sinceMs + limitMs);
        continue;
      }
      const { node } = batch.container;
      const idle = [...this.#containers.values()].find(
        (held) => held.batch === undefined && !held.isLeaving && held.container.node !== node,
      );
      if (!idle || this.#isAtLimit()) continue;
      this.progress.backups++;
      const usual = instance.slice
        ? ''
        : `${this.#doneCount} of ${this.#instances.size} are done and ${seconds(expectedMs(this.#timings, instance.bytes))} is usual, `;
      this.#note(
        nowMs,
        'backup',
        `${describeInstance(instance)} has run ${seconds(nowMs - sinceMs)} on ${node}; ${usual}limit ${seconds(limitMs)}; second attempt on ${idle.container.node}`,
      );
      start.push(this.#begin(idle, [instance], true, nowMs));
    }
  }

  /** Attempts that run alone in their batch, do not wait and have no backup, if the age at which they count as stragglers is known. */
  #backupCandidates(nowMs: number): BackupCandidate[] {
    const rule = this.#backup;
    if (this.#gang || !rule.enabled) return [];
    const view = { rule, instances: this.#instances.size, done: this.#doneCount, timings: this.#timings };
    return [...this.#batches.values()].flatMap((batch) => {
      const instance = batch.alone && batch.open[0] ? this.#instanceIn(batch, batch.open[0].instance) : undefined;
      if (instance?.state !== 'running' || instance.live.size > 1 || this.#slices.isDivided(instance)) return [];
      const limitMs = instance.slice ? this.#slices.stragglerAgeMs(rule, instance.slice) : stragglerAgeMs(view, instance.bytes);
      if (limitMs === undefined) return [];
      const { current, pastMs } = batch.waits;
      if (current) return [];
      const sinceMs = batch.openSinceMs + pastMs;
      return [{ batch, instance, sinceMs, limitMs, overdue: nowMs - sinceMs >= limitMs }];
    });
  }

  #begin(held: HeldContainer, instances: Instance[], backup: boolean, nowMs: number): Batch {
    assertInvariant(held.batch === undefined, 'a container runs at most one batch');
    const id = this.#nextBatch++;
    const attempts = instances.map((instance) => {
      instance.state = 'running';
      instance.lastAttempt = ++(instance.slice?.of ?? instance).lastAttempt;
      instance.live.set(instance.lastAttempt, { batch: id, node: held.container.node, generation: this.#generation });
      this.#nodes.addNode(held.container.node);
      return { instance: instance.index, attempt: instance.lastAttempt, backup };
    });
    held.batch = id;
    const alone = attempts.length === 1;
    this.#batches.set(id, {
      id,
      container: held.container,
      attempts,
      open: [...attempts],
      openSinceMs: nowMs,
      waits: { pastMs: 0 },
      alone,
      memoryMiB: this.memoryMiB,
      slice: instances.find(({ slice }) => slice),
    });
    return { id, container: held.container, attempts };
  }

  #askForContainers(nowMs: number, wakeTimes: number[], held: boolean): Decisions['exchange'] {
    this.#isUnannounced &&= this.#batches.has(1) && this.#slices.open.size === 0;
    if (this.#isUnannounced) return undefined;
    const containers = [...this.#containers.values()];
    const idle = containers.filter((held) => held.batch === undefined).map((held) => held.container);
    const leaving = containers.filter((held) => held.isLeaving && held.batch === undefined).map((held) => held.container);
    const busy = containers.length - idle.length;
    const waiting = this.#work.filter((instance) => instance.state === 'waiting' && instance.notBeforeMs <= nowMs);
    const stragglers = this.#backupCandidates(nowMs).flatMap(({ batch, overdue }) => (overdue ? [batch.container.node] : []));
    const avoid = this.#uselessNodes(waiting, stragglers, nowMs);
    const belowLimit = Math.max(0, (this.#options.atOnce ?? Number.POSITIVE_INFINITY) - busy);
    const startable = held ? 0 : Math.min(belowLimit, waiting.length + stragglers.length);
    const wants = this.#wants.decide({ nowMs, busy, idle, leaving, startable, avoid });
    if (wants.wakeAtMs !== undefined) wakeTimes.push(wants.wakeAtMs);
    if (!wants.tell) return undefined;
    for (const { id } of wants.tell.release) this.#containers.delete(id);
    const prefer: Record<string, number> = {};
    for (const instance of waiting) for (const node of instance.preferred) prefer[node] = (prefer[node] ?? 0) + 1;
    return { want: wants.tell.want, holding: this.holding, avoid, prefer };
  }

  /** Nodes that can run nothing now: every waiting instance avoids them, and every straggler already runs there. */
  #uselessNodes(waiting: Instance[], stragglers: string[], nowMs: number): string[] {
    const startable = waiting.length + stragglers.length > 0;
    const useless = this.#nodes
      .knownNodes()
      .filter(
        (node) => startable && waiting.every((instance) => !mayRunOn(instance, node, nowMs)) && stragglers.every((at) => at === node),
      );
    return [...new Set([...this.#nodes.nodesToAvoid(), ...useless])].sort();
  }

  // ---- results ----

  #settle(batch: RunningBatch, result: AttemptResult, nowMs: number): void {
    const position = batch.open.findIndex((open) => open.instance === result.instance && open.attempt === result.attempt);
    if (position < 0) return;
    if (result.ok && result.rest) this.divide(batch.id, { ...result, rest: result.rest }, nowMs);
    batch.open.splice(position, 1);
    batch.openSinceMs = Math.min(nowMs, batch.openSinceMs + result.ms);
    // The duration of a result includes a wait for a lock, and that of a failed install.
    batch.waits.pastMs = Math.min(batch.waits.pastMs, nowMs - batch.openSinceMs);
    const instance = this.#instanceIn(batch, result.instance);
    const generation = instance.live.get(result.attempt)?.generation;
    instance.live.delete(result.attempt);
    if ((instance.state === 'done' || !result.ok) && result.ms > 0) this.progress.lostMs = (this.progress.lostMs ?? 0) + result.ms;
    if (instance.state === 'done') return;
    if (!result.ok) {
      // The attempt started before a repair, and the input that it missed may exist by now. So start it again.
      const outdated = result.code === 'ShuffleLost' && generation !== this.#generation;
      const missing = result.code === 'ProgramNotFound';
      const kind = outdated ? 'uncounted' : missing ? 'fatal' : failureKind(result.code, batch.container);
      const failure: FailedAttempt = { instance, batch, result, kind };
      if (kind !== 'evicted') this.progress.failedAttempts++;
      if (this.#gang?.recordFailure(failure) ?? true) this.#handleFailure(failure, nowMs);
      else instance.state = 'waiting';
      return;
    }

    if (result.isSlice) this.#slices.finish(instance, result);
    else this.#markDone(instance, result.hasNoFiles ? NO_WINNER : result.attempt);
    if (instance.index === 0) this.table = result.table;
    this.followed = result.followed;
    if (result.rejected) this.failedInstances.push({ instance: instance.index, rejected: result.rejected });
    if (!result.isSlice && !this.#slices.isDivided(instance)) recordTiming(this.#timings, instance.bytes, result.ms);
    this.#nodes.recordSuccess(batch.container.node);
    const { progress } = this;
    progress.bytesIn += result.bytesIn;
    progress.bytesOut += result.bytesOut;
    progress.recordsIn += result.recordsIn;
    progress.recordsOut += result.recordsOut;
    // Each follower has its own time.
    progress.attemptMs += Math.max(0, result.ms - sum(result.followed?.results.map(({ ms }) => ms) ?? []));
    for (const [attempt, { batch: loser, node }] of instance.live) {
      this.#note(
        nowMs,
        'first-wins',
        `instance ${instance.index}: attempt ${result.attempt} on ${batch.container.node} finished first; attempt ${attempt} on ${node} is killed`,
      );
      this.#batchesToCancel.push(loser);
    }
  }

  #markDone(instance: Instance, winner: number): void {
    instance.state = 'done';
    instance.winner = winner;
    this.progress.done = ++this.#doneCount;
    for (const slice of this.#slices.of(instance)) for (const { batch } of slice.live.values()) this.#batchesToCancel.push(batch);
    this.progress.recordsIn -= this.#slices.drop(instance);
  }

  #handleFailure(failure: FailedAttempt, nowMs: number): void {
    const { instance, batch, result, kind } = failure;
    const { node } = batch.container;
    const { maxAttempts } = this.#options;
    if (kind === 'fatal') return this.#failInstance(failure, `on ${node}: ${result.message}`, nowMs);
    const hasMoreMemory = result.isOutOfMemory === true && instance.counted + 1 < maxAttempts && this.#growMemory(instance, batch, nowMs);
    if (kind === 'counted' && !this.#gang && !hasMoreMemory) this.#nodes.recordFailure(node, instance.index);
    const verdict = countFailure(failure, this.#options, hasMoreMemory);
    if (verdict.kind === 'exhausted') return this.#failInstance(failure, verdict.what, nowMs);

    // If the attempt could not read its inputs from other nodes, or had too little memory, its own node is not the cause.
    if (result.code !== 'ShuffleLost' && !hasMoreMemory) instance.avoidUntilMs.set(node, nowMs + AVOID_NODE_MS);
    if (kind === 'awaits-repair' && result.lost) {
      const lost = this.#lostInputs.get(result.lost.task) ?? new Set<number>();
      for (const index of result.lost.instances) lost.add(index);
      this.#lostInputs.set(result.lost.task, lost);
    }
    if (instance.live.size > 0) return; // another attempt is still running
    instance.state = kind === 'awaits-repair' ? 'awaiting-repair' : 'waiting';
    instance.notBeforeMs = nowMs + verdict.delayMs;
    this.#note(
      nowMs,
      'retry',
      `${describeInstance(instance)}, attempt ${result.attempt} on ${node}: ${result.message}; ` +
        `${instance.counted} of ${maxAttempts} failures counted, ` +
        (kind === 'awaits-repair'
          ? 'waits until its lost input is produced again'
          : `retry after ${seconds(verdict.delayMs)}${this.#gang ? '' : ', on another node if possible'}`),
    );
  }

  /** Gives later attempts more memory than the one of `batch` had, if possible. @returns whether they have more */
  #growMemory(instance: Instance, batch: RunningBatch, nowMs: number): boolean {
    if (this.#options.memory && this.#memory.grow(batch.memoryMiB)) {
      for (const held of this.#containers.values()) held.isLeaving = true;
      this.#wants.forget();
      this.#note(
        nowMs,
        'memory',
        `instance ${instance.index} ran out of memory with ${batch.memoryMiB} MiB; the next attempts get ${this.memoryMiB} MiB`,
      );
    }
    return this.memoryMiB > batch.memoryMiB;
  }

  /** An instance has no attempts left. That fails the task, unless its program was the cause and `mayFail` allows it. */
  #failInstance({ instance: failed, batch, result }: FailedAttempt, what: string, nowMs: number): void {
    const instance = failed.slice?.of ?? failed;
    const { failuresAllowed = 0, queryMayFail } = this.#options;
    const { code, message } = result;
    const facts = { ...result.facts, cause: attemptCauseOf(code, message, batch.container.node) };
    const isProgramsFault = code === 'ProgramFailed' || code === 'TimedOut' || (isQueryError(code, facts) && queryMayFail);
    if (!isProgramsFault || failuresAllowed === 0) return this.giveUp(code, `instance ${instance.index} ${what}`, facts);
    if (this.failedInstances.length >= failuresAllowed)
      return this.giveUp(code, `${tooManyFailures(failuresAllowed)}; instance ${instance.index} ${what}`, facts);
    this.#markDone(instance, NO_WINNER);
    this.progress.failed = (this.progress.failed ?? 0) + 1;
    this.failedInstances.push({
      instance: instance.index,
      message: message.split('\n', 1)[0]!.slice(0, FAILURE_TEXT_MAX),
    });
    for (const { batch } of instance.live.values()) this.#batchesToCancel.push(batch);
    this.#note(
      nowMs,
      'may-fail',
      `the task goes on without instance ${instance.index}, which ${failureKind(code) === 'fatal' ? 'failed ' : ''}${what}`,
    );
  }

  #failOpen(batchId: number, code: FuxiCode, message: string, nowMs: number): void {
    const batch = this.#batches.get(batchId);
    if (!batch) return;
    const [running, ...rest] = batch.open;
    for (const attempt of rest) this.#release(batch, attempt.instance, nowMs);
    if (running) this.#settle(batch, { ...running, ok: false, ms: 0, code, message }, nowMs);
    this.#close(batch);
  }

  /** Returns an instance to the waiting ones. If its attempt certainly did not start, the next attempt reuses the number. */
  #release(batch: RunningBatch, index: number, nowMs: number, how: 'not begun' | 'unknown' = 'unknown'): void {
    const position = batch.open.findIndex((open) => open.instance === index);
    if (position < 0) return;
    const [open] = batch.open.splice(position, 1);
    const instance = this.#instanceIn(batch, index);
    if (instance.live.get(open!.attempt)?.leavesNode) instance.avoidUntilMs.set(batch.container.node, nowMs + AVOID_NODE_MS);
    instance.live.delete(open!.attempt);
    if (how === 'not begun' && instance.lastAttempt === open!.attempt) instance.lastAttempt--;
    if (instance.state === 'running' && instance.live.size === 0) instance.state = 'waiting';
  }

  #close(batch: RunningBatch): void {
    this.#batches.delete(batch.id);
    const held = this.#containers.get(batch.container.id);
    if (held) delete held.batch;
  }

  /** Fails the task, unless it has already failed for another reason. */
  giveUp(code: FuxiCode, message: string, facts?: TaskFailure['facts']): void {
    this.#failure ??= { code, message, facts };
  }

  #note(atMs: number, rule: string, because: string): void {
    this.#log.add({ atMs, task: this.#options.task, rule, because });
  }
}

const seconds = (ms: number): string => `${(ms / 1000).toFixed(1)} s`;
