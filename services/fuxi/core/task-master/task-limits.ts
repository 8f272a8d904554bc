/** Applies `atOnce` and `mayFail`, which limit a whole task, to the TaskMasters of its shards. */
import type { FailedInstance } from '../../contract.ts';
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

export const tooManyFailures = (allowed: number): string => `more instances have failed than the ${allowed} that "mayFail" allows`;

/** Only this many failures of a task keep their message, so that the job's result fits a payload. */
const MESSAGES_MAX = 100;

export const joinFailures = (parts: readonly (readonly FailedInstance[])[]): FailedInstance[] =>
  parts
    .flat()
    .sort((a, b) => a.instance - b.instance)
    .map((failed, i) => (i < MESSAGES_MAX ? failed : { instance: failed.instance }));

const SHOWN_MAX = 10;

/** Notes for the user about the instances that failed without failing their task. */
export function describeFailures(failed: readonly FailedInstance[], instances: number): string[] {
  if (failed.length === 0) return [];
  const more = failed.length > SHOWN_MAX ? ["the job's result lists the other instances"] : [];
  return [
    `${failed.length} of ${instances} instances failed and gave no output, as "mayFail" allows`,
    ...failed.slice(0, SHOWN_MAX).map(({ instance, message }) => `instance ${instance}: ${message}`),
    ...more,
  ];
}
