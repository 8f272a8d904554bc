/** Decides which task of a job starts next. Small queries follow each other in a few containers, instead of each starting its own. */

import type { Task } from '../document/job.ts';
import { predecessorsOf } from '../document/task-graph.ts';
import { SMALL_QUERIES_MIN } from '../plan/small-tasks.ts';

/** Each may have 20 child workflows, of which Temporal allows 2,000. */
const ACTIVE_TASKS_MAX = 100;

export interface QueueRules {
  /** How many small queries the cluster computes at once. */
  cores: number | undefined;
  /** Asked once, when the task's predecessors are done. */
  isSmallQuery(task: Task): boolean;
  /** Such a task holds up no other. */
  isPaused(task: Task): boolean;
}

interface Line {
  ready: Task[];
  active: Set<Task>;
  limit: number;
}

const lineOf = (limit: number): Line => ({ ready: [], active: new Set(), limit: Math.min(ACTIVE_TASKS_MAX, limit) });

export class TaskQueue {
  readonly #rules: QueueRules;
  readonly #lines: [others: Line, smallQueries: Line];
  /** For each unfinished task, how many of its predecessors are unfinished. */
  readonly #unfinished = new Map<Task, number>();
  readonly #successors = new Map<string, Task[]>();

  /** @param tasks in topological order. Predecessors that are not among them count as finished. */
  constructor(tasks: readonly Task[], rules: QueueRules) {
    this.#rules = rules;
    this.#lines = [lineOf(ACTIVE_TASKS_MAX), lineOf(Math.max(SMALL_QUERIES_MIN, rules.cores ?? ACTIVE_TASKS_MAX))];
    for (const task of tasks) {
      const predecessors = predecessorsOf(task).filter((name) => this.#successors.has(name));
      for (const name of predecessors) this.#successors.get(name)!.push(task);
      this.#successors.set(task.name, []);
      this.#waitFor(task, predecessors.length);
    }
  }

  get isDone(): boolean {
    return this.#unfinished.size === 0;
  }

  get canStart(): boolean {
    return this.#openLine() !== undefined;
  }

  /** Call only if `canStart`. */
  start(): Task {
    const { ready, active } = this.#openLine()!;
    active.add(ready[0]!);
    return ready.shift()!;
  }

  finish(task: Task): void {
    this.#unfinished.delete(task);
    for (const { active } of this.#lines) active.delete(task);
    for (const next of this.#successors.get(task.name)!) this.#waitFor(next, this.#unfinished.get(next)! - 1);
  }

  #waitFor(task: Task, predecessors: number): void {
    this.#unfinished.set(task, predecessors);
    if (predecessors === 0) this.#lines[this.#rules.isSmallQuery(task) ? 1 : 0].ready.push(task);
  }

  #openLine(): Line | undefined {
    return this.#lines.find(
      ({ ready, active, limit }) => ready.length > 0 && [...active].filter((task) => !this.#rules.isPaused(task)).length < limit,
    );
  }
}
