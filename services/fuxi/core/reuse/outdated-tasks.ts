/**
 * The rule of reuse for a retry. Unlike skipping, it takes any finished task of the failed run, also one
 * that is never skipped.
 */

import type { Job } from '../document/job.ts';
import { predecessorsOf, sourcesOf } from '../document/task-graph.ts';
import type { Change } from '../record/compare.ts';
import { describeChanges } from '../record/describe-changes.ts';
import { isFresh } from './skipping.ts';

/** @param changes for each finished task, what has changed since, or undefined if that is not known @returns the tasks that run again, and why */
export function outdatedTasks(job: Job, changes: ReadonlyMap<string, Change[] | undefined>): Map<string, string> {
  const outdated = new Map<string, string>();
  for (const name of job.order.filter((each) => changes.has(each))) {
    const [task, changed] = [job.tasks[name]!, changes.get(name)];
    const source = predecessorsOf(task).find((each) => outdated.has(each));
    if (source !== undefined) outdated.set(name, `it ${sourcesOf(task).includes(source) ? 'reads from' : 'comes after'} ${source}`);
    // With `fresh: true`, the failed run was already a fresh one.
    else if (Array.isArray(job.fresh) && isFresh(job, name)) outdated.set(name, 'a fresh run was asked for');
    else if (!changed) outdated.set(name, 'it is not known whether its input has changed');
    else if (changed.length > 0) outdated.set(name, describeChanges(changed));
  }
  return outdated;
}
