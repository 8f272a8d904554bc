/**
 * Decides, while a job runs its tasks, which one starts next and when idle containers go back to FuxiMaster. A container that a task leaves goes to
 * the next one, so it is released only when no task is about to start.
 */

import type { Task } from '../document/job.ts';
import type { TaskQueue } from './task-queue.ts';

export interface IdleContainers {
  /** A task has ended since the last exchange with FuxiMaster. */
  holdsIdleContainers: boolean;
  /** The next tasks may inherit all of them. */
  hasOnlySpare: boolean;
}

export type SchedulerCommand = { kind: 'fail'; error: unknown } | { kind: 'start' } | { kind: 'release' } | { kind: 'end' };

export class TaskScheduler {
  readonly queue: TaskQueue;
  /** A task stays here until all its steps have ended, which can be after the queue has finished it. */
  readonly #running = new Set<Task>();
  #planning = 0;
  #failure: { error: unknown } | undefined;

  constructor(queue: TaskQueue) {
    this.queue = queue;
  }

  get isIdle(): boolean {
    return this.#running.size === 0;
  }

  beginTask(task: Task): void {
    this.#running.add(task);
  }

  endTask(task: Task): void {
    this.#running.delete(task);
  }

  /** The first failure ends all tasks. */
  failTask(task: Task, error: unknown): void {
    this.#failure ??= { error };
    this.endTask(task);
  }

  /** The job keeps its spare containers while a task or a stage is being planned. */
  countPlanning(change: 1 | -1): void {
    this.#planning += change;
  }

  /** Undefined if there is nothing to do before the next event. */
  decide({ holdsIdleContainers, hasOnlySpare }: IdleContainers): SchedulerCommand | undefined {
    if (this.#failure) return { kind: 'fail', ...this.#failure };
    if (this.queue.canStart) return { kind: 'start' };
    const keepsSpares = hasOnlySpare && this.#planning > 0;
    if (holdsIdleContainers && !keepsSpares) return { kind: 'release' };
    return this.queue.isDone && this.isIdle ? { kind: 'end' } : undefined;
  }
}
