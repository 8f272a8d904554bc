/**
 * The *call cache* of a job has the results of its functions with `cache.by`. A result is found by the function's program and by the *content* of a
 * key, which is a hash of the key's rows. So it serves any later run of the job's team, whatever has become of the run that paid for it.
 *
 * Its entries are directories in the job's kept directory, and never change. A *segment* has the results of one run, as a table (plan/cache-stages.ts).
 * A *journal* has the finished calls of a run that has failed, until the next run makes a segment of them. An entry ends when another one replaces it.
 */

import { HOUR_MS } from '../../../base/units.ts';
import type { TypedName } from '../../cache-contract.ts';
import type { Versions } from '../record/dependency.ts';

export const CACHE_PREFIX = 'results.';

/** Each lookup opens all segments of its program. */
export const SEGMENTS_MAX = 16;
/** A run that has listed an entry may read it this much later. */
const REPLACED_MS = 6 * HOUR_MS;

/** Who uses the cache. */
export interface CacheScope {
  user: string;
  /** Set for a trial. `productionUser` is the user for whom the job has last published. */
  trial?: { productionUser?: string | undefined } | undefined;
  /** The tasks that the user has asked to run anew. They take only the results of the run that this one `continues`. */
  fresh: string[];
  continues?: string | undefined;
}

/** The file `description.json` of an entry. */
export interface EntryDescription {
  runId: string;
  user: string;
  isOfTrial: boolean;
  /** The record of the calls, with the files that they have read. */
  versions: Versions;
  /** For a journal: the columns of the function's input, and those of its key. */
  journal?: { columns: TypedName[]; key: readonly TypedName[] };
  /** For a segment: hashes of its columns and of its files. */
  segment?: { columns: string; files: string; bytes: number };
  /** Paths of other entries. */
  replaces?: string[];
}

export interface CacheEntry extends EntryDescription {
  path: string;
  createdAtMs: number;
}

export interface Reader extends CacheScope {
  runId: string;
  isFresh: boolean;
  /** With `cache.version`, nothing shows that an entry was made by the same code. */
  trustsVersion: boolean;
}

function mayRead({ runId, user, trial, isFresh, continues, trustsVersion }: Reader, entry: CacheEntry): boolean {
  if (isFresh && entry.runId !== runId && entry.runId !== continues) return false;
  if (!trustsVersion) return true;
  if (entry.isOfTrial) return trial !== undefined && entry.user === user;
  return entry.user === user || entry.user === trial?.productionUser;
}

/** @param entries those of the reader's program */
export function readableEntries(reader: Reader, entries: readonly CacheEntry[]): CacheEntry[] {
  const replaced = new Set(entries.flatMap(({ replaces = [] }) => replaces));
  return entries.filter((entry) => !replaced.has(entry.path) && mayRead(reader, entry));
}

/** Whether an entry that this reader writes would serve all whom the given one serves, and no others. */
export const mayRewrite = ({ user, trial, trustsVersion }: Reader, entry: CacheEntry): boolean =>
  !trustsVersion || (entry.user === user && entry.isOfTrial === (trial !== undefined));

/** The entries that nobody reads any more. */
export function obsoleteEntries(entries: readonly CacheEntry[], nowMs: number): string[] {
  const replaced = new Set(entries.flatMap(({ createdAtMs, replaces = [] }) => (createdAtMs < nowMs - REPLACED_MS ? replaces : [])));
  return entries.flatMap(({ path }) => (replaced.has(path) ? path : []));
}

/**
 * Past the limit, the smaller half of the segments is merged, so that a large one is rarely written again. Only equal columns are merged, because a
 * result would otherwise come back with the columns and types of other keys.
 */
export function segmentsToMerge(segments: readonly CacheEntry[]): CacheEntry[] {
  for (const columns of new Set(segments.map(({ segment }) => segment!.columns))) {
    const alike = segments.filter(({ segment }) => segment!.columns === columns);
    if (alike.length >= SEGMENTS_MAX) return alike.sort((a, b) => a.segment!.bytes - b.segment!.bytes).slice(0, -SEGMENTS_MAX / 2);
  }
  return [];
}
