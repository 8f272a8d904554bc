/**
 * Backup attempts, or speculative execution (MapReduce, Dean and Ghemawat 2004, section 3.6; Fuxi, VLDB 2014, section 4.3.2): when most instances
 * have finished, an instance that takes much longer than they did for the same number of bytes gets a second attempt on another node. The attempt
 * that ends first wins.
 */

import { isOperator } from '../../contract.ts';
import type { Job, Task } from '../document/job.ts';
import { expectedMs, type Timings } from './timings.ts';

export interface BackupRule {
  enabled: boolean;
  /** An attempt is a straggler when it takes this many times the expected duration. */
  slowdown: number;
  /** Share of instances that must have finished before any backup starts. */
  afterFraction: number;
}

/**
 * Turns off the backups that would repeat side effects, unless the document asks for them: in a task that may run only once, and in a program
 * without any output. The parser can't do this, because its result is what submitters sign, and only linking shows whether a task's table is read.
 * @param job a linked job
 */
export function withoutUnaskedBackups(job: Job): Job {
  const settle = (task: Task): Task => {
    const mustRunOnce = task.maxAttempts === 1 || (task.output.kind === 'none' && !isOperator(task.program));
    return task.backup.enabled && mustRunOnce && !task.wantsBackups ? { ...task, backup: { ...task.backup, enabled: false } } : task;
  };
  return { ...job, tasks: Object.fromEntries(Object.entries(job.tasks).map(([name, task]) => [name, settle(task)])) };
}

/** Shorter attempts are never stragglers: a backup would have to start a container, and would not finish sooner. */
const STRAGGLER_MS_MIN = 2_000;

export interface BackupView {
  rule: BackupRule;
  instances: number;
  done: number;
  timings: Timings;
}

/** The age at which an attempt over `bytes` counts as a straggler; `undefined` while too little is known. */
export function stragglerAgeMs(view: BackupView, bytes: number): number | undefined {
  const { rule, instances, done, timings } = view;
  if (!rule.enabled || done === 0 || done < instances * rule.afterFraction) return undefined;
  return Math.max(STRAGGLER_MS_MIN, rule.slowdown * expectedMs(timings, bytes));
}
