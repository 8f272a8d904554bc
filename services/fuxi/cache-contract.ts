/** What the planner and the nodes both know of the call cache (core/reuse/call-cache.ts). */

import type { TableColumn } from '../datasets/contract.ts';

export type TypedName = Pick<TableColumn, 'name' | 'type'>;

/** Names the rows that a stage adds to the cache. */
export interface SegmentTag {
  segment: string;
  /** Sorts by time. */
  result: string;
}

/** The file that a function's `recovers` names. */
export interface GivenJournals {
  reads: string[];
  tag: SegmentTag;
  /** For each instance: the journal of an instance of a failed run, with the columns of that run's input and key. */
  instances: { directory: string; columns: TypedName[]; key: readonly TypedName[] }[];
}
