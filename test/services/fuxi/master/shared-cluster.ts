import type { FullExchange, PoolEffect, PoolEvent } from '../../../../services/fuxi/core/pool/events.ts';
import { applyPoolEvent } from '../../../../services/fuxi/core/pool/events.ts';
import { schedule } from '../../../../services/fuxi/core/pool/schedule.ts';
import { createPool, type Pool, type PoolNode } from '../../../../services/fuxi/core/pool/state.ts';
import type { GroupSettings } from '../../../../services/fuxi/groups-contract.ts';
import { exchangeOf } from './pool-builders.ts';

export interface TaskOptions extends Partial<Pick<FullExchange, 'quotaGroup' | 'priority' | 'resources' | 'gang' | 'labels'>> {
  instances: number;
  /** Duration of each instance. */
  ms: number;
  /** Give each container back after one instance. */
  returns?: boolean;
  /** The nodes that have the input of each instance. */
  near?: readonly (readonly string[])[];
  /** How much longer an instance takes on another node. @default 0 */
  farMs?: number;
}

interface Task {
  name: string;
  options: TaskOptions;
  /** Instances that have not begun. */
  left: number;
  /** By container: when its instance ends. */
  running: Map<string, { node: string; endsAtMs: number; isLeaving?: boolean }>;
  sequence: number;
  grantSeen: number;
  startedAtMs: number;
  done: number;
  killed: number;
  /** Instances with `near` that have not begun. */
  waiting: Set<number>;
  /** How many instances ran where their input is. */
  wereNear: number;
  endedAtMs?: number;
}

export interface Decision {
  startedAtMs: number;
  endedAtMs: number;
  /** At most so much processor time. */
  ms: number;
}

/** A FuxiMaster with TaskMasters that answer at once, in simulated time. A TaskMaster keeps a container while it has instances for it. */
export class SharedCluster {
  nowMs = 0;
  pool: Pool = createPool(1);
  readonly tasks = new Map<string, Task>();
  onDecision: ((decision: Decision) => void) | undefined;
  #ends: { atMs: number; task: Task; container: string }[] = [];
  #wakeAtMs: number | undefined;

  constructor(nodes: readonly PoolNode[], groups: Record<string, GroupSettings> = {}) {
    this.event({ kind: 'expect', taskMasters: [] });
    this.event({ kind: 'groups', groups: Object.entries(groups) });
    for (const node of nodes) this.event({ kind: 'nodeUp', node });
  }

  event(event: PoolEvent): void {
    const startedAtMs = performance.now();
    const usage = process.cpuUsage();
    const before = applyPoolEvent(this.pool, event);
    const { effects, wakeAtMs } = schedule(this.pool, this.nowMs);
    const { user, system } = process.cpuUsage(usage);
    const endedAtMs = performance.now();
    // Other processes lengthen the one time, and threads that collect garbage the other.
    const ms = Math.min(endedAtMs - startedAtMs, (user + system) / 1_000);
    this.onDecision?.({ startedAtMs, endedAtMs, ms });
    this.#wakeAtMs = wakeAtMs;
    for (const effect of [...before, ...effects]) this.#take(effect);
  }

  /** All TaskMasters tell the new one what they hold. */
  restartFuxiMaster(): void {
    const { nodes, epoch, groups } = this.pool;
    this.pool = createPool(epoch + 1);
    this.event({ kind: 'groups', groups: [...groups.settings] });
    for (const { id, rack, incarnation, capacity } of nodes.values())
      this.event({ kind: 'nodeUp', node: { id, rack, incarnation, capacity } });
    const running = [...this.tasks.values()].filter((task) => task.left + task.running.size > 0);
    this.event({ kind: 'expect', taskMasters: running.map(({ name }) => ({ taskWorkflowId: name, taskRunId: `${name}-run` })) });
    for (const task of running) {
      task.grantSeen = 0;
      this.#tell(task);
    }
  }

  submit(name: string, options: TaskOptions): void {
    const task: Task = {
      name,
      options,
      left: options.instances,
      running: new Map(),
      ...{ sequence: 0, grantSeen: 0, startedAtMs: this.nowMs, done: 0, killed: 0, wereNear: 0 },
      waiting: new Set(options.near?.keys()),
    };
    this.tasks.set(name, task);
    this.#tell(task);
  }

  /** Containers that a task, or all tasks of a group, hold. */
  held(name: string): number {
    let held = 0;
    for (const task of this.tasks.values()) if (task.name === name || task.options.quotaGroup === name) held += task.running.size;
    return held;
  }

  /** Lets all happen until then, or until all tasks are done. */
  runUntil(atMs: number, onStep: () => void = () => {}): void {
    for (;;) {
      const end = this.#ends[0]?.atMs ?? Number.POSITIVE_INFINITY;
      const nextMs = Math.min(end, this.#wakeAtMs ?? Number.POSITIVE_INFINITY);
      if (nextMs > atMs || nextMs === Number.POSITIVE_INFINITY) break;
      this.nowMs = Math.max(this.nowMs, nextMs);
      if (end <= nextMs) this.#end();
      else this.event({ kind: 'stopExpecting' });
      onStep();
    }
    if (atMs < Number.POSITIVE_INFINITY) this.nowMs = atMs;
  }

  #end(): void {
    const { task, container, atMs } = this.#popEnd();
    const running = task.running.get(container);
    if (running?.endsAtMs !== atMs) return;
    task.done++;
    this.#useAgain(task, container);
  }

  /** A free container runs the next instance, or is given back. */
  #useAgain(task: Task, container: string): void {
    const running = task.running.get(container)!;
    if (task.left > 0 && !running.isLeaving && !task.options.returns) return this.#start(task, container, running.node);
    task.running.delete(container);
    this.#tell(task);
  }

  #start(task: Task, container: string, node: string): void {
    task.left--;
    const endsAtMs = this.nowMs + task.options.ms + (this.#takeNear(task, node) ? 0 : (task.options.farMs ?? 0));
    task.running.set(container, { node, endsAtMs });
    this.#pushEnd({ atMs: endsAtMs, task, container });
  }

  /** Takes an instance that has its input there, if there is one. */
  #takeNear(task: Task, node: string): boolean {
    const { near } = task.options;
    if (!near) return true;
    const instances = [...task.waiting];
    const found = instances.find((instance) => near[instance]!.includes(node));
    task.waiting.delete(found ?? instances[0]!);
    if (found !== undefined) task.wereNear++;
    return found !== undefined;
  }

  #tell(task: Task): void {
    const { name, running, left, grantSeen, startedAtMs, options } = task;
    const { instances: _instances, ms: _ms, returns: _returns, near = [], farMs: _farMs, ...asked } = options;
    const prefer: Record<string, number> = {};
    for (const instance of task.waiting) for (const node of near[instance]!) prefer[node] = (prefer[node] ?? 0) + 1;
    const holding = [...running].map(([id, { node }]) => ({ id, node }));
    const want = Math.min(200, running.size + left);
    const words = {
      sequence: ++task.sequence,
      epoch: String(this.pool.epoch),
      grantSeen,
      jobStartedAtMs: startedAtMs,
      want,
      holding,
      prefer,
    };
    this.event({ kind: 'exchange', exchange: exchangeOf(name, { ...words, ...asked }) });
    if (want === 0) task.endedAtMs = this.nowMs;
    if (want === 0) this.event({ kind: 'gone', taskMaster: { taskWorkflowId: name, taskRunId: `${name}-run` } });
  }

  #take(effect: PoolEffect): void {
    const task = this.tasks.get(effect.to.taskWorkflowId)!;
    if (effect.kind === 'grant') {
      task.grantSeen = effect.signal.number;
      const unused = effect.signal.containers.filter(({ id, node }) => {
        if (task.left === 0) return true;
        this.#start(task, id, node);
        return false;
      });
      if (unused.length > 0) this.#tell(task);
      return;
    }
    const isKill = effect.kind === 'containersLost' || effect.signal.kill;
    for (const id of effect.signal.containers) {
      const running = task.running.get(id);
      if (!running) continue;
      running.isLeaving = true;
      if (!isKill) continue;
      task.running.delete(id);
      task.left++;
      task.killed++;
    }
    if (isKill) this.#tell(task);
  }

  // A heap by time.

  #pushEnd(end: { atMs: number; task: Task; container: string }): void {
    const heap = this.#ends;
    let at = heap.push(end) - 1;
    for (let above = (at - 1) >> 1; at > 0 && heap[above]!.atMs > end.atMs; above = (at - 1) >> 1) {
      heap[at] = heap[above]!;
      at = above;
    }
    heap[at] = end;
  }

  #popEnd(): { atMs: number; task: Task; container: string } {
    const heap = this.#ends;
    const first = heap[0]!;
    const last = heap.pop()!;
    if (heap.length === 0) return first;
    let at = 0;
    for (;;) {
      let below = 2 * at + 1;
      if (below >= heap.length) break;
      if (below + 1 < heap.length && heap[below + 1]!.atMs < heap[below]!.atMs) below++;
      if (heap[below]!.atMs >= last.atMs) break;
      heap[at] = heap[below]!;
      at = below;
    }
    heap[at] = last;
    return first;
  }
}
