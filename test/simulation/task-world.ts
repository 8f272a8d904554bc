/**
 * A TaskMaster among models of FuxiMaster, nodes and programs, all from one seed. Nodes die, containers are preempted, and every message takes a
 * random time. The programs fail only as they are made to, or when they lose a peer of their gang, so a task's outcome follows from them alone.
 */
import assert from 'node:assert/strict';
import type { Random } from '../../services/base/random.ts';
import type { AttemptResult } from '../../services/fuxi/batch-contract.ts';
import type { Container, FuxiCode } from '../../services/fuxi/contract.ts';
import { type Batch, type Decisions, TaskMaster } from '../../services/fuxi/core/task-master/task-master.ts';
import { seededRandom } from '../helpers/seeded-random.ts';

const INITIAL_MIB = 100;
/** Just enough for three doublings and three failures of the program's own. A backup can run out of memory at each size once more. */
const ATTEMPTS = 7;
const ATTEMPTS_WITH_BACKUPS = 10;
/** Fewer than would exhaust the retries after lost nodes. */
const FAULTS_MAX = 12;

interface Program {
  /** How many more attempts fail. */
  failuresLeft: number;
  needsMiB: number;
}

/** A batch on its node. It is `over` when its processes have ended; the TaskMaster learns that later. */
interface Run {
  batch: Batch;
  memoryMiB: number;
  results: AttemptResult[];
  isOver: boolean;
}

export class TaskWorld {
  readonly master: TaskMaster;
  readonly programs: Program[];
  readonly task: { isGang: boolean; atOnce: number | undefined; failuresAllowed: number; retryDelayMs: number | undefined; maxMiB: number };
  readonly succeeded = new Set<string>();
  readonly #random: Random;
  readonly #nodes: string[];
  readonly #nodeMiB: number;
  readonly #agenda: { atMs: number; run: () => void }[] = [];
  readonly #runs = new Map<number, Run>();
  readonly #begun = new Set<string>();
  readonly #notBeforeMs = new Map<number, number>();
  /** The memory of each container that was ever granted, and those whose node has died since. */
  readonly #grantedMiB = new Map<string, number>();
  readonly #dead = new Set<string>();
  /** FuxiMaster's view. */
  readonly #held = new Map<string, Container & { grant: number }>();
  #request = { sequence: 0, want: 0, memoryMiB: INITIAL_MIB, avoid: [] as string[] };
  #grants = 0;
  #lastSignalAtMs = 0;
  /** The workflow's view. */
  #sequence = 0;
  #grantSeen = 0;
  #nowMs = 0;

  constructor(seed: number, isGang: boolean) {
    const random = (this.#random = seededRandom(seed));
    this.#nodes = Array.from({ length: 1 + random.int(4) }, (_, i) => `node-${i}`);
    this.#nodeMiB = this.#oneOf(300, 10_000, 10_000);
    const count = 1 + random.int(isGang ? 5 : 25);
    // A gang has one count of attempts, so only one of its programs fails by itself.
    const flaky = random.int(count);
    this.programs = Array.from({ length: count }, (_, i) => ({
      failuresLeft: isGang && i !== flaky ? 0 : random.next() < 0.07 ? Number.POSITIVE_INFINITY : this.#oneOf(0, 0, 1, 3),
      needsMiB: random.next() < 0.1 ? this.#oneOf(150, 300, 700) : 0,
    }));
    this.task = {
      isGang,
      atOnce: isGang ? undefined : this.#oneOf(undefined, 1, 2, 5),
      failuresAllowed: isGang ? 0 : this.#oneOf(0, 2, count),
      retryDelayMs: this.#oneOf(undefined, 2_000, 60_000),
      maxMiB: this.#oneOf(100, 350, 800, 800),
    };
    // A backup can start while the delay after another attempt's failure runs.
    const hasBackups = !isGang && this.task.retryDelayMs === undefined;
    this.master = new TaskMaster(
      {
        task: 'task',
        instances: this.programs.map((_, index) => ({ index, bytes: 0, preferred: [] })),
        maxAttempts: hasBackups ? ATTEMPTS_WITH_BACKUPS : ATTEMPTS,
        backup: { enabled: hasBackups, slowdown: 2, afterFraction: 0.5 },
        memory: { initialMiB: INITIAL_MIB, maxMiB: this.task.maxMiB },
        ...{ ...this.task, gang: isGang },
      },
      0,
    );
    for (let left = random.int(FAULTS_MAX); left > 0; left--)
      this.#after(random.int(60_000), () => (random.next() < 0.5 ? this.#killNode() : this.#preempt()));
  }

  /** The instances that no number of attempts can finish. */
  hopelessInstances(): number[] {
    const sizes = [1, 2, 4, 8].map((factor) => Math.min(factor * INITIAL_MIB, this.task.maxMiB));
    const largestMiB = Math.max(...sizes.filter((size) => size <= this.#nodeMiB));
    return this.programs.flatMap(({ failuresLeft, needsMiB }, i) => (failuresLeft > ATTEMPTS || needsMiB > largestMiB ? [i] : []));
  }

  run(): NonNullable<Decisions['outcome']> {
    for (let step = 0; step < 50_000; step++) {
      const { start, cancel, exchange, wakeAtMs = Number.POSITIVE_INFINITY, outcome } = this.master.decide(this.#nowMs);
      for (const id of cancel) this.#after(this.#random.int(800), () => this.#cancel(id));
      if (this.task.isGang && start.length > 0) this.#assertNewRound(start);
      for (const batch of start) this.#begin(batch);
      if (exchange) this.#exchange(exchange);
      if (outcome) return outcome;
      this.#agenda.sort((a, b) => a.atMs - b.atMs);
      const next = (this.#agenda[0]?.atMs ?? Number.POSITIVE_INFINITY) <= wakeAtMs ? this.#agenda.shift() : undefined;
      this.#nowMs = next?.atMs ?? wakeAtMs;
      assert(Number.isFinite(this.#nowMs), 'the TaskMaster waits for nothing');
      next?.run();
    }
    throw new Error('the task did not end');
  }

  // ---- FuxiMaster ----

  /** An exchange can overtake an earlier one. */
  #exchange({ want, holding, avoid }: NonNullable<Decisions['exchange']>): void {
    const request = { sequence: ++this.#sequence, want, avoid, memoryMiB: this.master.memoryMiB };
    const grantSeen = this.#grantSeen;
    this.#after(this.#random.int(300), () => {
      if (request.sequence < this.#request.sequence) return;
      this.#request = request;
      for (const { id, grant } of this.#held.values())
        if (grant <= grantSeen && !holding.some((held) => held.id === id)) this.#held.delete(id);
      this.#after(this.#oneOf(0, 0, 3_000), () => this.#schedule());
      this.#after(this.#random.int(300), () => {
        this.master.acknowledge();
        if (request.memoryMiB > this.#nodeMiB && request.memoryMiB === this.master.memoryMiB)
          this.master.waitsFor('too large', this.#nowMs);
      });
    });
  }

  #schedule(): void {
    const { want, avoid, memoryMiB } = this.#request;
    const nodes = this.#nodes.filter((node) => !avoid.includes(node));
    if (want <= this.#held.size || nodes.length === 0 || memoryMiB > this.#nodeMiB) return;
    const grant = ++this.#grants;
    const containers = Array.from({ length: want - this.#held.size }, (_, i) => ({ id: `${grant}.${i}`, node: this.#oneOf(...nodes) }));
    for (const container of containers) {
      this.#held.set(container.id, { ...container, grant });
      this.#grantedMiB.set(container.id, memoryMiB);
    }
    this.#signal(this.#random.int(1_000), () => {
      this.#grantSeen = grant;
      this.master.grant(containers, memoryMiB);
    });
  }

  /** FuxiMaster's signals arrive in order. */
  #signal(delayMs: number, deliver: () => void): void {
    this.#lastSignalAtMs = Math.max(this.#lastSignalAtMs, this.#nowMs + delayMs);
    this.#after(this.#lastSignalAtMs - this.#nowMs, deliver);
  }

  #preempt(): void {
    if (this.#held.size === 0) return;
    const signal = { containers: [this.#oneOf(...this.#held.keys())], reason: 'preempted', kill: this.#random.next() < 0.7 };
    this.#signal(0, () => this.master.giveBack(signal, this.#nowMs));
  }

  /** The TaskMaster learns of it from FuxiMaster or by a missed heartbeat, whichever comes first. */
  #killNode(): void {
    const node = this.#oneOf(...this.#nodes);
    const lost = [...this.#held.values()].filter((held) => held.node === node).map(({ id }) => id);
    for (const id of lost) this.#dead.add(id);
    for (const run of this.#runs.values()) if (!run.isOver && this.#dead.has(run.batch.container.id)) this.#vanish(run);
    this.#after(this.#random.int(12_000), () => {
      for (const id of lost) this.#held.delete(id);
      this.#signal(0, () => this.master.lose(lost, `${node} is gone`, this.#nowMs));
      this.#schedule();
    });
  }

  // ---- nodes ----

  #assertNewRound(start: Batch[]): void {
    assert.equal(this.#running().length, 0, 'rounds overlap');
    assert.equal(start.length, this.programs.length, 'a round starts all instances');
    assert.equal(new Set(start.map(({ attempts }) => attempts[0]!.attempt)).size, 1, 'a round has one attempt number');
  }

  #begin(batch: Batch): void {
    const { id } = batch.container;
    const run: Run = { batch, memoryMiB: this.master.memoryMiB, results: [], isOver: false };
    assert(run.memoryMiB <= Math.min(this.#grantedMiB.get(id)!, this.task.maxMiB), 'a batch has more memory than it was granted');
    assert(!this.#running().some((other) => other.batch.container.id === id), 'two batches run in one container');
    this.#runs.set(batch.id, run);
    assert(this.#running().length <= (this.task.atOnce ?? Number.POSITIVE_INFINITY), 'more than atOnce run');
    for (const { instance, attempt } of batch.attempts) {
      assert(!this.#begun.has(`${instance}.${attempt}`), 'an attempt number is used twice');
      this.#begun.add(`${instance}.${attempt}`);
      assert(this.#nowMs >= (this.#notBeforeMs.get(instance) ?? 0), 'a retry comes before its delay is over');
    }
    if (this.#dead.has(id)) this.#vanish(run);
    else this.#runNext(run);
  }

  #runNext(run: Run): void {
    const next = run.batch.attempts[run.results.length];
    if (!next) return this.#end(run);
    const ms = 50 + this.#random.int(this.task.isGang ? 10_000 : this.#oneOf(300, 300, 300, 20_000));
    this.#after(ms, () => {
      if (run.isOver) return;
      const program = this.programs[next.instance]!;
      if (program.needsMiB > run.memoryMiB) this.#fail(run, 'ProgramFailed', 'out of memory');
      else if (program.failuresLeft-- > 0) this.#fail(run, this.#oneOf('ProgramFailed', 'TimedOut'), 'its own fault');
      else {
        run.results.push({ ...next, ok: true, ms, bytesIn: 1, bytesOut: 1, recordsIn: 1, recordsOut: 1 });
        this.succeeded.add(`${next.instance}.${next.attempt}`);
      }
      this.#runNext(run);
    });
  }

  #fail(run: Run, code: FuxiCode, message: string): void {
    const memory = message === 'out of memory' ? ({ isOutOfMemory: true } as const) : {};
    run.results.push({ ...run.batch.attempts[run.results.length]!, ok: false, ms: 1, code, message, ...memory });
    this.#disconnectPeers(run);
  }

  /** Some programs of a gang fail at once when a peer is gone, and others hang or go on. */
  #disconnectPeers(gone: Run): void {
    for (const peer of this.task.isGang ? this.#running() : [])
      if (peer !== gone && this.#random.next() < 0.7)
        this.#after(this.#random.int(100), () => this.#abort(peer, 'ProgramFailed', 'connection reset'));
  }

  #cancel(id: number): void {
    this.#abort(this.#runs.get(id)!, 'Killed', 'it was cancelled');
  }

  #abort(run: Run, code: FuxiCode, message: string): void {
    if (run.isOver) return;
    // A cancelled activity often has no result.
    if (code === 'Killed' && this.#random.next() < 0.5) this.#disconnectPeers(run);
    else this.#fail(run, code, message);
    this.#end(run);
  }

  #end(run: Run): void {
    run.isOver = true;
    this.#after(this.#random.int(300), () => {
      // A dead node delivers nothing.
      if (this.#dead.has(run.batch.container.id)) return this.#vanish(run);
      if (!this.task.isGang && this.task.retryDelayMs !== undefined)
        for (const result of run.results)
          if (!result.ok && result.code !== 'Killed') this.#notBeforeMs.set(result.instance, this.#nowMs + this.task.retryDelayMs);
      this.master.finish(run.batch.id, run.results, this.#nowMs);
    });
  }

  #vanish(run: Run): void {
    run.isOver = true;
    this.#disconnectPeers(run);
    this.#after(8_000, () => this.master.fail(run.batch.id, 'NodeLost', 'no heartbeat', this.#nowMs));
  }

  #running(): Run[] {
    return [...this.#runs.values()].filter(({ isOver }) => !isOver);
  }

  #after(delayMs: number, run: () => void): void {
    this.#agenda.push({ atMs: this.#nowMs + delayMs, run });
  }

  #oneOf<const T>(...choices: T[]): T {
    return choices[this.#random.int(choices.length)]!;
  }
}
