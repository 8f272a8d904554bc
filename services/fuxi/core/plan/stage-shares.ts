/**
 * Shares out the partitions of a stage's input among its instances, once their sizes are known. Small neighbours are coalesced, which keeps ranges
 * in order. A skewed partition is divided by the upstream instances that wrote it, if the planner has found that safe.
 */

import { sum } from '../../../base/sum.ts';
import { formatBytes, quantity } from '../../../base/units.ts';
import type { QueryPlan, QueryStage, StageShare } from '../../query-contract.ts';
import { instancesFor, PART_BYTES_MIN } from './capacity.ts';
import { tablesOfStage } from './stage-part.ts';

/** A partition is skewed from this multiple of the median on. */
const SKEW_FACTOR = 4;
const SKEW_NOTES_MAX = 3;

/** Bytes by read, upstream instance and partition. */
export type SentBytes = Record<string, readonly ArrayLike<number>[]>;

export interface StageShares {
  shares: StageShare[];
  bytes: number[];
  decisions: { rule: 'size' | 'skew'; because: string }[];
}

/** Rows that are sent as `own` must stay in their partition. User-defined functions can take long for few bytes. */
export const isSizedLate = (plan: QueryPlan, stage: QueryStage): boolean =>
  plan.partBytes !== undefined &&
  !plan.functions &&
  stage.instances === 'all' &&
  stage.sends !== 'own' &&
  Object.values(stage.reads).some((read) => 'stage' in read && read.rows === 'partition') &&
  tablesOfStage(plan, stage).every(({ instances }) => instances.length === 1);

export function shareOut(
  sent: SentBytes,
  { divisible = [] }: Pick<QueryStage, 'divisible'>,
  partBytes: number,
  slots: number,
): StageShares {
  const writers = Object.values(sent).flat();
  const sizes = Array.from(writers[0]!, (_, partition) => sum(writers.map((bytes) => bytes[partition]!)));
  const total = sum(sizes);
  const target = Math.max(1, total / instancesFor(total, partBytes, slots));
  const median = sizes.toSorted((a, b) => a - b)[(sizes.length - 1) >> 1]!;
  const { shares, bytes, decisions }: StageShares = { shares: [], bytes: [], decisions: [] };
  const isSkewed = (size: number): boolean => size > Math.max(SKEW_FACTOR * median, target, Math.min(partBytes, PART_BYTES_MIN));
  for (const range of balancedRanges(sizes, target, isSkewed)) {
    const size = sum(sizes.slice(range.from, range.to));
    const hasSkew = isSkewed(sizes[range.from]!);
    const slices = hasSkew ? slicesOf(sent, divisible, range.from, size, target) : [];
    const own = slices.length > 1 ? slices.map((slice) => ({ ...range, slice })) : [range];
    shares.push(...own);
    bytes.push(...own.map(() => Math.round(size / own.length)));
    if (!hasSkew || decisions.length >= SKEW_NOTES_MAX) continue;
    const outcome =
      own.length > 1
        ? `${own.length} instances share it`
        : "it can't be divided, so one instance processes it. Look for a very frequent key, such as null";
    decisions.push({
      rule: 'skew',
      because: `partition ${range.from} has ${formatBytes(size)}, and the median is ${formatBytes(median)}; ${outcome}`,
    });
  }
  decisions.unshift({
    rule: 'size',
    because: `${quantity(shares.length, 'instance')} for about ${formatBytes(total)} from earlier stages`,
  });
  return { shares, bytes, decisions };
}

/** Dividing a read pays only if it has most of the partition, since each instance reads the others in full. */
function slicesOf(
  sent: SentBytes,
  divisible: readonly string[],
  partition: number,
  size: number,
  target: number,
): NonNullable<StageShare['slice']>[] {
  return divisible.flatMap((read) => {
    const written = sent[read]!.map((bytes) => bytes[partition]!);
    return sum(written) > size / 2
      ? balancedRanges(written, sum(written) / Math.ceil(size / target)).map((range) => ({ read, ...range }))
      : [];
  });
}

/** Groups neighbours into ranges of about `target`. Each item goes to the range that covers its midpoint. */
export function balancedRanges(sizes: readonly number[], target: number, isAlone = (_size: number): boolean => false): StageShare[] {
  const ranges: StageShare[] = [];
  let [before, current] = [0, -1];
  for (const [i, size] of sizes.entries()) {
    const group = isAlone(size) ? -1 : Math.floor((before + size / 2) / target);
    if (group >= 0 && current >= 0 && (group === current || size === 0)) ranges.at(-1)!.to++;
    else {
      ranges.push({ from: i, to: i + 1 });
      current = group;
    }
    if (group >= 0) before += size;
  }
  return ranges;
}
