/**
 * A large task is divided among several TaskMasters, so that no workflow history comes near Temporal's limits. An instance that runs alone costs
 * about seven events, and retries and backups cost more. Histories become slow to replay at about 10,000 events.
 */
export const SHARD_INSTANCES_MAX = 1_000;
/**
 * In a job with more instances, tasks run as child workflows: an instance costs up to 7 events, and a history should stay below 10,000. Only child
 * workflows read instance facts from a file, so the plan of a smaller task has them inline.
 */
export const INSTANCES_IN_JOB_MAX = 200;
/**
 * How many TaskMasters of a task run at once. Each can use 200 containers. With more of them, most would wait for containers, and the job would get their
 * reports less often.
 */
export const SHARDS_AT_ONCE = 20;

export function shardsOf(instances: number): { from: number; to: number }[] {
  const count = Math.ceil(instances / SHARD_INSTANCES_MAX);
  return Array.from({ length: count }, (_, i) => ({
    from: Math.floor((i * instances) / count),
    to: Math.floor(((i + 1) * instances) / count),
  }));
}
