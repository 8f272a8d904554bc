/**
 * A job's write to one table: what it expects to find, and what it adds and removes. Loads, merges, differences, keyed tasks, mirrors and private
 * databases all stage one. `checkExpected` says whether it fits a table, and `applyChange` what the table becomes.
 */
import type { CopyState } from '../copies-contract.ts';
import type { RelationOrigin } from '../relations-contract.ts';
import type { TableLayout } from './load-target.ts';
import type { StoredTable, TableFile } from './stored-table.ts';

export interface TableChange {
  table: string;
  expects: Expectation;
  /** `describe` changes no row and adds no version. A `merge` or `insert` without any effect adds none either. */
  kind: 'overwrite' | 'merge' | 'insert' | 'describe';
  /** The layout for which the files were written. */
  layout: TableLayout;
  /** Set if the change stays within one partition: its values, as in `TableFile.partition`. */
  partition?: string[] | undefined;
  remove: Removal;
  /** The files with the new rows, in the job's directory. */
  add: TableFile[];
  /** The same for the rows of removed files that stay. Those in the scope of `remove` are left out. */
  carry: TableFile[];
  /** The owner and the id are for a table that the change creates. */
  owner: string;
  newId: string;
  /** The name without its schema, if it has capitals. */
  spelling?: string | null | undefined;
  /** Set if the change may create the table's schema. */
  schema?: { spelling?: string | undefined } | undefined;
  /** Set if the table becomes a view. `reads`: the relations that its query names. */
  view?: { query: string; reads: string[] } | undefined;
  /** Set if the types come from the rows. */
  inferred?: InferredTypes | undefined;
  /** The programs that give the table its columns (loads/follow-program.ts). */
  programs?: string[];
  /** The writer of a cursor's rows, and the columns that a merge has compared (writers.ts). */
  writer?: string | undefined;
  key?: string[] | undefined;
  /** Set if the writer also owns the comments of the table and its columns. A mirror stores its state with them. */
  description?: { comment: string | null; state?: Omit<CopyState, 'version'> };
  /** Identifies the rows for the later tasks of the job, which are skipped while it stays the same. */
  changedBy?: string | undefined;
  /** What lineage records besides the task. */
  origin?: RelationOrigin;
}

/** Columns are given by their ids. */
export interface InferredTypes {
  /** The rows decide the types of all columns, as for a new table. */
  startsOver: boolean;
  /** The columns that show no type. */
  withoutValues: number[];
  /** The text columns with dates. The commit finds them in the statistics of all new files (store/text-dates.ts). */
  withDates?: number[];
}

/** The files to remove: these paths, and whatever is in the scope at the commit. */
export interface Removal {
  paths: string[];
  scope?: Scope | undefined;
}

export type Scope =
  | { kind: 'all' }
  | { kind: 'partitions'; partitions: string[][] }
  /** The first batch is that of the new rows. */
  | { kind: 'batches'; batches: string[]; isCleared: boolean };

export const ALL_FILES: Removal = { paths: [], scope: { kind: 'all' } };

/** A mirror and a private database expect the table with which their run began. Their `etag` is absent if there was none. */
export type Expectation = { kind: 'copy' | 'relation'; etag: string | undefined } | LoadExpectation;

export interface LoadExpectation {
  kind: 'load';
  /** One entry for each load that is part of the change. */
  columns: [ExpectedColumns, ...ExpectedColumns[]];
  /** Set if the change replaces single rows. It is `unknown` until it is compared with the table, and can't be committed so. */
  rows?: ExpectedRows | 'unknown' | undefined;
}

export interface ExpectedColumns {
  written: TableLayout;
  /** The layout that the table has before, if the load changes it. */
  replaces?: TableLayout | undefined;
  /** The version whose files were written again for the new layout. */
  version?: number | undefined;
  /** The table takes the columns of the rows: if it follows a program, or in any case. */
  follows?: 'program' | 'always' | undefined;
}

/** What a merge or a difference was compared with. */
export interface ExpectedRows {
  /** Absent if there was no table. */
  base?: Pick<StoredTable, 'id' | 'version'> | undefined;
  /** Set if the change stands for all rows of the table: the hash of all its paths. */
  pathsHash?: string | undefined;
}

/** Whether two partitions share rows. An empty one stands for the whole table. */
export const overlap = (a: TableFile['partition'] = [], b: TableFile['partition'] = []): boolean =>
  a.length === 0 || b.length === 0 || (a.length === b.length && a.every((value, i) => value === b[i]));
