/**
 * Past versions of tables, replaced outputs, kept outputs and trials share one budget: a part of the space that would be free without them. So they
 * shrink as live data grows, the oldest first, whatever its kind.
 */

import type { KeptKind, KeptSpace } from '../../services/pangu/kept-contract.ts';

const SHARE_OF_FREE_SPACE = 0.4;
/** Pangu frees the chunks of a deleted file within this time. */
export const FREEING_MS = 50_000;

export interface KeptItem {
  kind: KeptKind;
  usedAtMs: number;
  /** With replicas. */
  bytes: number;
  /** A running reader may need it. */
  isInUse: boolean;
}

export interface Usage {
  keptBytes: number;
  freeBytes: number;
  /** No disk has room for another chunk. */
  isFull: boolean;
  evicted: KeptSpace['evicted'];
  nowMs: number;
}

export const isFreeing = ({ evicted, nowMs }: Pick<Usage, 'evicted' | 'nowMs'>): boolean => nowMs - (evicted?.atMs ?? 0) < FREEING_MS;

/** How much must go now. */
export function excessBytes(usage: Usage): number {
  const { keptBytes, freeBytes, isFull, evicted, nowMs } = usage;
  // The free space does not show the last eviction yet.
  if (isFreeing(usage)) return 0;
  // Writers are waiting, and the last eviction was not enough.
  if (isFull && evicted && nowMs - evicted.atMs < 2 * FREEING_MS) return keptBytes;
  return Math.max(0, keptBytes - SHARE_OF_FREE_SPACE * (keptBytes + (isFull ? 0 : freeBytes)));
}

/** The oldest items that together free this much. */
export function oldestItems<Item extends KeptItem>(items: readonly Item[], bytes: number): Item[] {
  const unused = items.filter(({ isInUse }) => !isInUse).sort((a, b) => a.usedAtMs - b.usedAtMs);
  let freed = 0;
  const chosen = unused.filter((item) => (freed += item.bytes) - item.bytes < bytes);
  // An undo that keeps nothing but versions of tables has no size, and goes only with these.
  return chosen.slice(0, chosen.findLastIndex((item) => item.bytes > 0) + 1);
}

export function bytesByKind(items: readonly KeptItem[]): KeptSpace['bytes'] {
  const bytes: KeptSpace['bytes'] = {};
  for (const item of items) bytes[item.kind] = (bytes[item.kind] ?? 0) + item.bytes;
  return bytes;
}
