/**
 * A query with `cache.by` runs unchanged, but only on the rows of its changed keys.
 *
 * The key is checked. If DuckDB's optimiser moves `where key = constant` down to every scan of a table, the result of one key needs only the rows of
 * that key, and the table is a *keyed input*. The files and deletion vectors of its two versions give the changed keys. A change in any other input
 * runs the whole query, and so does any doubt.
 *
 * Each run checks that proof. From the rows of some keys, the query must give no row of another key.
 *
 * A null equals no constant, so all rows with a null in their key count as one more key, which is computed from whole inputs.
 */

import { quantity } from '../base/units.ts';
import type { TableColumn } from '../datasets/contract.ts';
import type { TypedName } from './cache-contract.ts';
import type { StoredOutput } from './differences-contract.ts';
import type { SqlProgram } from './query-contract.ts';
import type { LoadedTable, TableRows } from './tables-contract.ts';

export interface KeyedInput {
  /** Its column for each column of the key. */
  key: string[];
  /** The columns that the query reads. */
  used: string[];
  /** A row with any key may change the results with a null in their key, as in an outer join. */
  reachesNulls: boolean;
}

export interface CheckedKey {
  /** The columns of the result, and those that are its key. */
  columns: TypedName[];
  key: TypedName[];
  /** By table. */
  inputs: Record<string, KeyedInput>;
  /** The query with its keyed inputs emptied. Set if other sources can still give it rows, as the left side of a left join does. */
  baseline?: string;
}

/** `problem`: the result has no such key. `whyWhole`: no input can be keyed. */
export type KeyCheck = CheckedKey | { problem: string } | { whyWhole: string };

/** @param versioned the tables whose changes can be found. No other is keyed */
export type CheckKey = (
  query: SqlProgram,
  tables: Readonly<Record<string, readonly TableColumn[]>>,
  by: readonly string[],
  versioned: readonly string[],
) => Promise<KeyCheck>;

export type Files = TableRows['files'];

/** How two versions of a table differ. */
export interface FileChanges {
  /** Data files that both have, with other deletion vectors. */
  marked: { before: Files[number]; after: Files[number] }[];
  removed: Files;
  added: Files;
}

export interface ChangedInput extends FileChanges, Pick<KeyedInput, 'reachesNulls'> {
  key: TableColumn[];
  used: TableColumn[];
}

/** The work of the stage that lists the changed keys. */
export interface KeySearch {
  key: TypedName[];
  inputs: ChangedInput[];
  /** The earlier result, with only the columns of its key. */
  earlier: Pick<TableRows, 'files' | 'columns'> & { rows: number };
}

/** `count` leaves out the key with a null. `files` has the columns of `changedKeyColumns`. */
export type ChangedKeys = { files: Files; count: number; hasNulls: boolean } | { whyWhole: string };

/** The files of a keyed input that a run has read. One that will move has an `id`. `reading` is a hash of its columns. */
export interface InputFiles {
  atMs: number;
  reading: string;
  files: (Files[number] & { id?: string | undefined })[];
}

/** The SQL table that an earlier task loads. With `stored`, it has exactly the task's rows: now, or after the load `loaded`. */
export interface SourceLoad {
  table?: string;
  stored?: StoredOutput | undefined;
  loaded?: LoadedTable | undefined;
}

/** What the workflow tells the planner. */
export interface KeyedQueryHints {
  /** Set if this run has given up its changed keys. */
  whyWhole?: string | undefined;
  whyKeepsOrder?: string | undefined;
  /** By task. */
  sources: Record<string, SourceLoad>;
}

export interface WholeQuery {
  way: 'whole';
  because: string;
  /** No run of this query can do with less. */
  isAlways?: boolean;
}

/** How a run has computed a query with `cache.by`. */
export type QueryWay = WholeQuery | { way: 'keys'; count: number; hasNulls: boolean } | { way: 'unchanged' };

export const QUERY_WAYS: readonly QueryWay['way'][] = ['whole', 'keys', 'unchanged'];

export function describeQueryWay(taken: QueryWay): string {
  if (taken.way === 'whole') return `${taken.isAlways ? '"cache.by" has no effect, and ' : ''}its query runs whole: ${taken.because}`;
  if (taken.way === 'unchanged') return 'its query need not run: no value that it reads has changed';
  const parts = [taken.count > 0 && quantity(taken.count, 'changed key'), taken.hasNulls && 'the rows with a null in their key'];
  return `its query runs only for ${parts.filter(Boolean).join(' and ')}`;
}

export const MANY_KEYS = 'the changed keys have a fifth or more of its rows';
export const MAY_BE_VOLATILE = 'it may use the clock, random numbers, a user-defined function or a local file';
