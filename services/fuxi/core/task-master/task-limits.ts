/** Applies `atOnce` and `mayFail`, which limit a whole task, to the TaskMasters of its shards. */

import { asWarnings, joinNotes, type Notes } from '../../../base/notes.ts';
import { quantity } from '../../../base/units.ts';
import type { FailedInstance, TaskProgress } from '../../progress-contract.ts';
import { rejectedNameOf, type Task } from '../document/job.ts';
import { SHARDS_AT_ONCE } from '../plan/shards.ts';
import { CONTAINERS_MAX } from './container-wants.ts';

/** How many of a task's `shards` run at once, and how many instances each of them may run at once. */
export function concurrencyOf(atOnce: number | undefined, shards: number): { shardsAtOnce: number; atOnce?: number } {
  if (atOnce === undefined) return { shardsAtOnce: SHARDS_AT_ONCE };
  const shardsAtOnce = Math.min(SHARDS_AT_ONCE, shards, Math.ceil(atOnce / CONTAINERS_MAX));
  return { shardsAtOnce, atOnce: Math.floor(atOnce / shardsAtOnce) };
}

export const failuresAllowed = (mayFail: number | string | undefined, instances: number): number =>
  typeof mayFail === 'string' ? Math.floor((Number.parseFloat(mayFail) * instances) / 100 + 1e-9) : (mayFail ?? 0);

/** Whether `mayFail` covers whole instances too. The next run could not tell which files or keys these had. */
export const mayLoseInstances = ({ batchFiles, cacheKey }: Task): boolean => !batchFiles && !cacheKey;

export const tooManyFailures = (allowed: number): string => `more instances have failed than the ${allowed} that "mayFail" allows`;

/** Only this many failures of a task keep their message, so that the job's result fits a payload. */
const MESSAGES_MAX = 100;

export const joinFailures = (parts: readonly (readonly FailedInstance[])[]): FailedInstance[] =>
  parts
    .flat()
    .sort((a, b) => a.instance - b.instance)
    .map((failed, i) => ({
      ...(i < MESSAGES_MAX ? failed : { instance: failed.instance }),
      ...(failed.rejected && { rejected: i < SHOWN_MAX ? failed.rejected : { ...failed.rejected, examples: [] } }),
    }));

const SHOWN_MAX = 10;

/** Notes for the user about the instances that failed without failing their task. */
export function describeFailures(all: readonly FailedInstance[], instances: number): Notes {
  const failed = all.filter(({ rejected }) => !rejected);
  if (failed.length === 0) return {};
  const more = failed.length > SHOWN_MAX ? ["the job's result lists the other instances"] : [];
  return joinNotes(
    asWarnings([`${failed.length} of ${instances} instances failed and gave no output, as "mayFail" allows`]),
    failed.slice(0, SHOWN_MAX).map(({ instance, message }) => `instance ${instance}: ${message}`),
    more,
  );
}

const rejectedIn = (failed: readonly FailedInstance[]): number => failed.reduce((sum, { rejected }) => sum + (rejected?.count ?? 0), 0);

const examplesOf = (failed: readonly FailedInstance[]): string[] =>
  failed.flatMap(({ rejected }) => rejected?.examples ?? []).slice(0, SHOWN_MAX);

const describeCount = ({ inputs, cacheKey }: Task, failed: readonly FailedInstance[]): string =>
  quantity(rejectedIn(failed), cacheKey ? 'key' : inputs.input?.kind === 'table' ? 'row' : 'file');

export function describeRejected(task: Task, failed: readonly FailedInstance[]): Notes {
  if (rejectedIn(failed) === 0) return {};
  return joinNotes(
    asWarnings([
      `rejected ${describeCount(task, failed)}, as "mayFail" allows; later tasks can read the table ${rejectedNameOf(task.name)}`,
    ]),
    examplesOf(failed),
  );
}

/** `mayFail` counts rejected rows. Without `files` or `cache.by`, it also allows that many instances to lose any number of theirs. */
export function whyTooManyRejected(
  task: Task,
  failed: readonly FailedInstance[],
  { instances, recordsIn }: Pick<TaskProgress, 'instances' | 'recordsIn'>,
): string | undefined {
  const [count, allowed] = [rejectedIn(failed), failuresAllowed(task.mayFail, recordsIn)];
  if (count === 0 || (count <= allowed && failed.every(({ rejected }) => rejected))) return undefined;
  if (mayLoseInstances(task) && failed.length <= failuresAllowed(task.mayFail, instances)) return undefined;
  if (count <= allowed) return tooManyFailures(failuresAllowed(task.mayFail, instances));
  return [`${describeCount(task, failed)} failed, but "mayFail" allows ${allowed}`, ...examplesOf(failed)].join('\n');
}
