/** The rules of skipping: which tasks may take their output from an earlier run, and the messages that explain why a task runs. */

import { isOperator, outputsOf, usesConnection } from '../../contract.ts';
import { shuffleSourcesOf } from '../document/inputs.ts';
import { type Job, type OneDestination, ownerOf, type Task } from '../document/job.ts';
import { ancestorsOf } from '../document/task-graph.ts';
import { hasCursor, publishesSchema } from '../kinds/program-facts.ts';
import type { Change } from '../record/compare.ts';
import { describeChanges } from '../record/describe-changes.ts';
import type { KeptTask } from './kept-outputs.ts';

export const FRESH_RUN = 'runs again: a fresh run was asked for';

/**
 * Why a task always runs, or undefined if it may be skipped. Unless `cache` is set, only a deterministic program may be skipped.
 * @param isRepeatable its query uses neither the clock nor random numbers
 */
export function whyNeverSkipped(task: Task, isRepeatable: boolean): string | undefined {
  const goesOn = publishesSchema(task.program) && !usesConnection(task.program);
  return goesOn ? 'its program goes on from the tables of its last run' : whyUnrepeatable(task, isRepeatable);
}

/** Why another run on the same inputs could give another output, if it could. */
export function whyUnrepeatable(task: Task, isRepeatable: boolean): string | undefined {
  const { program, cache, when, network, secrets, bind } = task;
  if (when) return 'it has "when"';
  if (usesConnection(program)) return 'it reads a database';
  if (hasCursor(program)) return 'it has a cursor';
  if (cache !== undefined) return cache ? undefined : 'it has "cache: false"';
  if (isOperator(program)) return ['copy', 'query'].includes(program.kind) ? `it is a ${program.kind}` : undefined;
  if (program.kind === 'sql')
    return isRepeatable
      ? undefined
      : 'its query may use the clock, random numbers, a user-defined function or the time of a file; see "cache"';
  if (network !== false) return 'its program may use the network; see "cache"';
  return secrets || bind ? 'its secrets may have changed; see "cache"' : undefined;
}

/** Whether the planner has to look for kept outputs at all. */
export const maySkip = ({ tasks }: Job): boolean => Object.values(tasks).some((task) => whyNeverSkipped(task, true) === undefined);

/** Whether the job's `fresh` forces the task to run, by naming it or an ancestor. A name includes its helper tasks, such as `total.checks`. */
export function isFresh({ fresh = [], tasks }: Pick<Job, 'fresh' | 'tasks'>, name: string): boolean {
  return fresh === true || (fresh.length > 0 && [name, ...ancestorsOf(tasks, name)].some((each) => fresh.includes(ownerOf(each))));
}

/** Makes these tasks fresh too. The document can't say so, because it may be signed. */
export const withFresh = (job: Job, tasks: readonly string[] = []): Job =>
  tasks.length === 0 || job.fresh === true ? job : { ...job, fresh: [...(job.fresh ?? []), ...tasks.map(ownerOf)] };

export const hasShuffle = ({ inputs, output }: Task): boolean =>
  inputs.input?.kind === 'shuffle' || outputsOf<OneDestination>(output).some(({ kind }) => kind === 'shuffle');

/** The tasks that shuffles connect with this one, in the job's order. Shuffle data is not kept, so they are skipped together or not at all. */
export function shuffleGroupOf({ tasks, order }: Job, name: string): string[] {
  const group = new Set([name]);
  for (const member of group) {
    const { inputs, output } = tasks[member]!;
    for (const source of shuffleSourcesOf({ inputs })) group.add(source);
    for (const one of outputsOf<OneDestination>(output)) if (one.kind === 'shuffle') group.add(one.to);
  }
  return group.size === 1 ? [name] : order.filter((each) => group.has(each));
}

/** Whether each file, or each value of `forEach`, has its own instance, which is skipped by itself. A query can't depend on its instance's number. */
export const skipsByInstance = (task: Task): boolean =>
  !task.gang &&
  !task.cacheKey &&
  !hasShuffle(task) &&
  task.instances === 'auto' &&
  (task.cache === true || (task.program.kind === 'sql' && Boolean(task.forEach)));

/** @param earlier the kept runs of the task, the closest one first, none of which could be reused @param changes those since each @param nearest from `nearestRunOf` */
export function whyRunsAgain(
  earlier: readonly KeptTask[],
  changes: readonly Change[][],
  nearest: number,
  hasShuffle: boolean,
): string | undefined {
  const unchanged = earlier.find((_, i) => changes[i]!.length === 0);
  if (unchanged && hasShuffle) return 'it is skipped only with the tasks that shuffles connect it with, before anything has run';
  if (unchanged) return unchanged.failed ? 'some of its work has failed' : 'its earlier output is gone or was changed';
  if (nearest < 0) return undefined;
  const { madeBy } = earlier[nearest]!;
  // A run for another date or hour may have followed the change already.
  const isLastRun = madeBy.runId === earlier.at(-1)!.madeBy.runId;
  return `${describeChanges(changes[nearest]!)}${isLastRun ? '' : ` since ${madeBy.workflowId}`}`;
}

/** The kept run that differs least. After a repair, the last run for the same date may be older than those of other dates. */
export function nearestRunOf(changes: readonly Change[][]): number {
  const counts = changes.map(({ length }) => length);
  return counts.indexOf(Math.min(...counts));
}
