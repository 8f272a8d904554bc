/** A *helper* is a task that Fuxi adds on behalf of another, such as `totals.read`, `totals.checks` or a stage of a query. */

import { withoutUndefined } from '../../../base/without-undefined.ts';
import { ATTEMPTS_DEFAULT } from '../task-master/failure-policy.ts';
import type { Task } from './job.ts';

/** For a helper with work of its own, for which the limits of its owner were not chosen. */
export const NO_LIMITS = { atOnce: undefined, timeoutMs: undefined, memoryMiBMax: undefined, retryDelayMs: undefined };

export function helperOf(task: Task, own: Pick<Task, 'name' | 'program'> & Partial<Task>): Task {
  const { owner, isUnsized, labels, maxAttempts, backup, wantsBackups, atOnce, timeoutMs, memoryMiBMax, retryDelayMs } = task;
  return withoutUndefined({
    instances: 'auto',
    resources: helperResources(task),
    ...{ owner, isUnsized, labels, maxAttempts, backup, wantsBackups, atOnce, timeoutMs, memoryMiBMax, retryDelayMs },
    output: { kind: 'none' },
    inputs: {},
    ...own,
  });
}

/** What the task itself has got is known to fit the nodes and the quota. */
export const helperResources = ({ resources }: Task, memoryMiB = resources.memoryMiB): Task['resources'] => ({
  cpu: Math.min(1, resources.cpu),
  memoryMiB,
  virtual: {},
});

export const helperQueryOf = (task: Task, name: string, sql: string): Task =>
  helperOf(task, {
    name,
    program: { kind: 'sql', sql },
    package: task.package,
    programs: task.programs,
    resources: { cpu: 1, memoryMiB: Math.max(256, task.resources.memoryMiB), virtual: {} },
    maxAttempts: ATTEMPTS_DEFAULT,
    ...NO_LIMITS,
  });
