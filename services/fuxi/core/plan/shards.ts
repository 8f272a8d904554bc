import type { Task } from '../document/job.ts';
import { CONTAINERS_MAX } from '../task-master/container-wants.ts';
import { ATTEMPTS_DEFAULT } from '../task-master/failure-policy.ts';

export const INSTANCES_MAX = 100_000;

/**
 * A large task is divided into shards, each with its own TaskMaster, so that no workflow history comes near Temporal's limits. An instance in a batch
 * of its own costs about seven events, and retries and backup attempts cost more. Histories become slow to replay at about 10,000 events.
 */
export const SHARD_INSTANCES_MAX = 1_000;
/**
 * Up to this many instances run in the job's own workflow, at up to 7 history events each; with more, tasks run as child workflows. A child workflow
 * reads its instances' input sizes and preferred nodes from a file. For a smaller task, they are inline in the plan.
 */
export const INSTANCES_IN_JOB_MAX = 200;
/** How many TaskMasters of a task run at once, with up to 200 containers each. More would mostly wait, and each would report to the job less often. */
export const SHARDS_AT_ONCE = 20;

/** A job's history has about ten events for each shard. */
const SHARDS_MAX = 500;

/** All instances of such a task may use up their attempts, each in its own batch. */
const mayUseAllAttempts = ({ forEach, mayFail }: Task): boolean => Boolean(forEach || mayFail);

/** How many ordinary instances add as much to a history as one of this task. */
export const historyWeightOf = (task: Task): number => (mayUseAllAttempts(task) ? Math.max(1, task.maxAttempts / ATTEMPTS_DEFAULT) : 1);

export const shardSizeOf = (task: Task, instances: number): number =>
  mayUseAllAttempts(task)
    ? Math.max(Math.ceil(instances / SHARDS_MAX), Math.floor(SHARD_INSTANCES_MAX / ATTEMPTS_DEFAULT / historyWeightOf(task)))
    : SHARD_INSTANCES_MAX;

/** On a large cluster, shards are smaller, so that their TaskMasters together can hold all `slots`. */
export const shardSizeToFill = (instances: number, slots = 1): number =>
  Math.max(CONTAINERS_MAX, Math.ceil(instances / Math.min(SHARDS_AT_ONCE, Math.ceil(slots / CONTAINERS_MAX))));

export function shardsOf(instances: number, sizeMax = SHARD_INSTANCES_MAX): { from: number; to: number }[] {
  const count = Math.ceil(instances / sizeMax);
  return Array.from({ length: count }, (_, i) => ({
    from: Math.floor((i * instances) / count),
    to: Math.floor(((i + 1) * instances) / count),
  }));
}
