import { batchSize } from './batching.ts';
import { type Instance, mayRunOn } from './instance.ts';
import { type BatchGrowth, longBatchSize, type ShardState } from './long-batches.ts';

export interface BatchRules extends Omit<ShardState, 'waiting'> {
  growth?: BatchGrowth | undefined;
}

/**
 * Chooses the waiting instances for a TaskMaster's next batch on `node`, preferring those whose input is stored there. An instance that has failed
 * before (`counted` > 0) runs alone, so that another failure does not affect other instances. So does a slice.
 */
export function chooseInstances(waiting: readonly Instance[], node: string, nowMs: number, rules: BatchRules): Instance[] {
  const usable = waiting.filter((instance) => mayRunOn(instance, node, nowMs));
  const local = usable.filter((instance) => instance.preferred.includes(node));
  const remote = usable.filter((instance) => !instance.preferred.includes(node));
  const ordered = [...local, ...remote];
  const first = ordered[0];
  if (!first || first.counted > 0 || first.slice) return ordered.slice(0, 1);
  const neverFailed = ordered.filter((instance) => instance.counted === 0 && !instance.slice);
  const bytes = neverFailed.map((instance) => instance.bytes);
  return neverFailed.slice(0, sizeOf(bytes, rules, nowMs));
}

function sizeOf(waiting: readonly number[], { growth, ...shard }: BatchRules, nowMs: number): number {
  const usual = batchSize(waiting, shard.containers, shard.timings);
  const long = growth ? longBatchSize(growth, { ...shard, waiting }, nowMs) : 0;
  return Math.max(usual, long);
}
