/**
 * Chooses the size of a batch, the instances that one activity runs in turn. An activity costs about 10 ms of the Temporal server's time and three
 * history events, so instances shorter than a second are batched. Large batches leave containers idle at the end of a task, so a batch is at most
 * half of one container's share of the waiting instances, unless it would last less than BATCH_MS_MIN (guided self-scheduling, Polychronopoulos and
 * Kuck 1987). On a large cluster, batches can be longer (long-batches.ts).
 */
import { sum } from '../../../base/sum.ts';
import { durationEstimator, type Timings } from './timings.ts';

/** The longest planned duration of a batch. It is enough for two instances of one second each. */
export const BATCH_MS_MAX = 2_500;
/** A shorter batch costs more than the idle containers that it avoids. */
const BATCH_MS_MIN = 100;
/** When a batch has run this long, its attempts that have not started are returned to the TaskMaster. */
export const BATCH_BUDGET_MS = 3_000;
/** Maximum number of instances in a batch that lasts longer than BATCH_MS_MIN. */
export const LONG_BATCH_INSTANCES_MAX = 200;
/** Keeps one activity's input and result well below Temporal's payload limits. */
export const BATCH_INSTANCES_MAX = 500;

/** The number of instances in a TaskMaster's next batch. `waiting`: the input bytes of each waiting instance, in running order. */
export function batchSize(waiting: readonly number[], containers: number, timings: Timings): number {
  const share = Math.min(LONG_BATCH_INSTANCES_MAX, Math.max(1, Math.ceil(waiting.length / (2 * Math.max(1, containers)))));
  const sizeMax = Math.min(BATCH_INSTANCES_MAX, waiting.length);
  const isFirst = timings.finished.length === 0;
  const expectedMs = durationEstimator(timings);
  let ms = 0;
  for (let size = 0; size < sizeMax; size++) {
    // No durations are known yet, so run one instance: a second long one would queue here although another container could run it.
    if (size === 1 && isFirst) return 1;
    if (size >= share && ms >= BATCH_MS_MIN) return size;
    ms += expectedMs(waiting[size]!);
    if (size > 0 && ms > BATCH_MS_MAX) return size;
  }
  return sizeMax;
}

/** The budget of a batch with these input bytes. It grows with a batch that is planned to last longer than BATCH_MS_MAX. */
export function batchBudgetMs(bytes: readonly number[], timings: Timings): number {
  if (bytes.length === 1) return BATCH_BUDGET_MS;
  const plannedMs = sum(bytes.map(durationEstimator(timings)));
  return Math.round(BATCH_BUDGET_MS * Math.max(1, plannedMs / BATCH_MS_MAX));
}
