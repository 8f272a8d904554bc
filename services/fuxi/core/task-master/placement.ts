import { batchSize } from './batching.ts';
import { type Instance, mayRunOn } from './instance.ts';
import type { Timings } from './timings.ts';

/**
 * Chooses the waiting instances for a TaskMaster's next batch on `node`, preferring those whose input is stored there. An instance that has failed
 * before (`counted` > 0) runs alone, so that another failure does not affect other instances. So does a slice.
 */
export function chooseInstances(
  waiting: readonly Instance[],
  node: string,
  nowMs: number,
  containers: number,
  timings: Timings,
  usesNewRules?: () => boolean,
): Instance[] {
  const usable = waiting.filter((instance) => mayRunOn(instance, node, nowMs));
  const local = usable.filter((instance) => instance.preferred.includes(node));
  const remote = usable.filter((instance) => !instance.preferred.includes(node));
  const ordered = [...local, ...remote];
  const first = ordered[0];
  if (!first || first.counted > 0 || first.slice) return ordered.slice(0, 1);
  const neverFailed = ordered.filter((instance) => instance.counted === 0 && !instance.slice);
  const bytes = neverFailed.map((instance) => instance.bytes);
  return neverFailed.slice(0, batchSize(bytes, containers, timings, usesNewRules));
}
