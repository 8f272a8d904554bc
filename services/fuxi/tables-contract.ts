/** How jobs read and load SQL tables. ODPS implements it as a library, so no process of the role `odps` has to run. */

import { keepsRows } from '../base/output-mode.ts';
import type { LooseColumn } from '../connections/keys-contract.ts';
import type { TableColumn, TableFormat } from '../datasets/contract.ts';
import type { RelationOrigin, Relations } from '../odps/relations-contract.ts';
import type { TaskCursor } from './connections-contract.ts';
import type { SqlTableSource } from './core/document/job.ts';
import type { StoredCursor } from './cursors-contract.ts';
import type { Differences } from './differences-contract.ts';
import type { Mirrors } from './mirror-contract.ts';
import type { QueryPlan, SqlProgram } from './query-contract.ts';

export interface TableDestination {
  /** Such as `totals` or `eu.totals`. */
  table: string;
  /** The values of all partition columns, as text. @default all rows of the table are replaced */
  partition?: Record<string, string>;
  /** The rows replace only those with the same values in these columns. */
  key?: string[];
  /** The rows replace none, except for those of the same `batch`. */
  append?: true;
  /** For an append: the period, the job and its parameters, if the job has a date. */
  batch?: string;
  /** Other batches that the rows replace. */
  supersedes?: string[];
  /** When the user confirmed that no file without a batch has rows of this period. */
  clearedAtMs?: number | undefined;
  /** Set if the rows come from a cursor: the tag of their files. */
  writer?: string;
  addsColumns?: true;
  /** A table without partitions takes the columns of the rows, even if no job has created it. */
  replacesColumns?: true;
  /** The rows must have each column of the table that has no default. */
  needsAllColumns?: true;
  /** The table's schema was missing when the job began, and the load creates it. */
  createsSchema?: true;
}

/** A destination as the catalogue names it. */
export interface WrittenDestination extends TableDestination {
  /** Set for a relation. */
  origin?: RelationOrigin;
}

export const replacesAll = (load: TableDestination): boolean => !keepsRows(load) && Object.keys(load.partition ?? {}).length === 0;

/** The program that has made the rows of a load. */
export interface LoadProgram {
  /** Changes with the program and with the columns of its typed sources, but not with the date or the data. */
  hash: string;
  /** What release 0.4 has stored for the same program, if that differs. It left out every date. */
  releasedHash?: string;
  /** The dates in the document that `hash` leaves out. They count only if they name a column. */
  dates?: string[];
  /** No column or type is inferred from data. */
  isTyped: boolean;
}

/** Lineage records each batch like a partition, with this in place of a column. */
export const BATCH_COLUMN = 'appended for';
export const recordedPartition = ({ partition, batch }: TableDestination): TableDestination['partition'] =>
  batch === undefined ? partition : { ...partition, [BATCH_COLUMN]: batch };

/** Parquet files in Pangu, and their merged columns. A file may lack columns, and have them in any order. */
export interface TableRows {
  files: { path: string; size: number }[];
  columns: TableColumn[];
  /** There are no rows, and there never were any that could have shown the types. */
  isEmpty?: true | undefined;
  /** Set for the rows of a load. */
  program?: LoadProgram | undefined;
}

export interface VersionedFile {
  path: string;
  /** Set by a compaction: while the paths of the file's partition or batch have the first hash, that has the rows of the second. */
  sameAs?: Partial<Record<'partition' | 'batch', [paths: string, version: string] | undefined>>;
}

export interface PartitionedRows extends TableRows {
  /** `partition` has the file's values of the partition columns, as text. */
  files: (VersionedFile & { size: number; partition: (string | null)[]; batch?: string })[];
  /** The names of the partition columns. */
  partitionedBy: string[];
}

export interface StoredRows extends PartitionedRows {
  /** SQL expressions, by column. */
  defaults: Record<string, string>;
  /** The first day in each column of dates or times. */
  firstDays: Record<string, string>;
  /** Set if an earlier task of the job has staged a change of the table: what identifies its rows. */
  changedBy?: string;
}

/** Files of the cluster, as a query names them. */
export interface NamedPath {
  path: string;
  format?: TableFormat;
  options?: object;
}

/** A linked query, which is empty for other programs, and the SQL tables of its task by their identifiers. */
export interface QueryNames {
  sql: string;
  tables: Record<string, SqlTableSource>;
  /** The tables' files are not listed, which is much quicker for a large table. */
  withoutFiles?: boolean;
  /** The directories in which earlier tasks have staged changes. The tables are read with these applied. Errors: ReadChanged if one no longer fits. */
  staged?: string[];
  /** By table: the run id of the trial whose version counts in place of the published one. */
  trials?: Record<string, string>;
  /** Whose tables `information_schema` shows. Without it, there are none. */
  reader?: { name: string; may(operation: 'read' | 'write', table: string): boolean } | undefined;
}

export interface ResolvedQuery {
  program: SqlProgram;
  /** The tables that the task and its views read, from one snapshot. A missing table has no `rows`. */
  tables: Record<string, { source: SqlTableSource; rows: StoredRows | undefined }>;
  /** The files that its views read. */
  files: Record<string, NamedPath>;
  /** The text of each view and function. */
  definitions: Record<string, string>;
}

/** A load that is not published yet. A query finds its rows under the identifier `name`. */
export interface PendingLoad extends TableDestination, TableRows {
  name: string;
}

/** A table as it will be after some loads. */
export interface TablePreview {
  /** Those of its files that stay. */
  keptPaths: string[];
  /** Reads these files and the rows of the loads. */
  query: string;
}

/** A constant of a query: `'eu'`, `date '2026-01-31'` or `7`. */
export interface SqlLiteral {
  kind: 'text' | 'date' | 'integer';
  text: string;
}

/** A comparison of a column with constants. An equality is `in` with one value. */
export interface ColumnCondition {
  column: string;
  operator: 'in' | 'between' | '<' | '<=' | '>' | '>=';
  values: SqlLiteral[];
}

export interface TableLoad {
  destination: TableDestination;
  rows: TableRows;
  /** The owner of the table, if the load creates it. */
  owner: string;
}

/**
 * Where a task that publishes a schema writes its files and its manifest. Deletion vectors are valid only below `.loads`, which a failed run does not
 * keep. The workflows of release 0.5.0 compute this path too, so it must not change while they run.
 */
export const stagingDirectory = (runId: string, task: string): string => `/.fuxi/${runId}/.loads/mirror-${task}`;

/** Staged changes, whose files are written but not visible yet. For a task that publishes a schema, `table` is that schema. */
export interface LoadedTable {
  table: string;
  rows: number;
  /** The Pangu directory that has the files and their manifest. */
  directory: string;
  /** Set if the manifest is shared: the position of this load in it. Its files may then be elsewhere. */
  entry?: number;
  /** Set if the task's own files become the table's: the directory to which the commit moves them. */
  movesTo?: string;
  /** Sorts before the names that they get there. */
  namesAfter?: string;
  /** For a merge: how many rows of the table or partition it does not replace. */
  keptRows?: number | undefined;
  /** It has only the changes of a table's rows, and needs `beginMerge` for those that it removes. */
  isChange?: true;
}

/** The keys of a task with `cache.by` whose earlier output no longer holds. */
export interface StaleKeys {
  /** The names of the key's columns. */
  key: string[];
  /** The key of a row of the relation `earlier`, as text. */
  keySql: string;
  /** Parquet files with these texts in the column `key`. */
  files: TableRows['files'];
  /** The files have the columns of `changedKeyColumns` too, whose values are compared much faster than texts. */
  hasValues?: true;
}

/** How the rows of a load that replaces a whole table differ from those of one of its versions. */
export interface ChangedRows {
  /** The files of that version. */
  paths: string[];
  stale: StaleKeys;
  /** Those of the load's files that have the new rows. */
  added: TableRows['files'];
}

export interface LoadOptions {
  /** Only these rows are written. The commit fails as for a merge if the table's rows have changed since. */
  changes?: ChangedRows | undefined;
  /** The files belong to this run, so the table may take them. */
  mayMove: boolean;
  /** How many instances of a task write the files otherwise. @default the worker writes them */
  instances?: number;
  /** Takes the manifest, if the load needs no further step before the commit. */
  shared?: SharedManifest | undefined;
}

/** One manifest for many loads. None of them can be committed before it is written. */
export interface SharedManifest {
  add(manifest: object): Required<Pick<LoadedTable, 'directory' | 'entry'>>;
  write(): Promise<void>;
}

/** What a trial would do to a table. `files` counts those that it would remove, and add. A view has a `query`. */
export interface TriedTable {
  name: string;
  before: TriedTable['after'] | undefined;
  after: { columns: Pick<TableColumn, 'name' | 'type'>[]; files: number; query?: string };
}

export type TrialRefusal = 'Conflict' | 'TransactionConflict' | 'ReadChanged';

/** Methods throw a DatasetError for what no retry can fix. */
export interface SqlTables {
  /** The current version of a table, or the query of a view. Undefined if there is none. */
  read(name: string): Promise<(StoredRows & { version: number }) | { query: string } | undefined>;
  resolve(names: QueryNames): Promise<ResolvedQuery>;
  shareManifest(directory: string): SharedManifest;
  /** @param stored the table's present files, and the identifier under which the query finds those that stay. Undefined if it has never had a row. */
  preview(loads: readonly PendingLoad[], stored: { name: string; files: PartitionedRows['files'] }): Promise<TablePreview | undefined>;
  /** Why rows with these columns can't go there. Called while a job is planned; without `columns` if they aren't known yet. */
  loadProblem(destination: TableDestination, columns?: TableColumn[]): Promise<string | undefined>;
  /** The columns that the table has after a changed program has loaded rows with these. */
  columnsAfter(destination: TableDestination, columns: TableColumn[]): Promise<TableColumn[]>;
  hasSchema(name: string): Promise<boolean>;
  /** All tables and views, in one query. */
  list(): Promise<{ name: string; columns: readonly TableColumn[]; isView: boolean }[]>;
  /** What a load changes in a table that follows its program, such as `drops payment`. In any other, only the labels of enums may change. */
  columnChanges(destination: TableDestination, rows: TableRows): Promise<{ columnChanges: string[]; labelChanges: string[] }>;
  /** For a load that is left out, because this version of the table has its rows and columns: its program no longer counts as changed. */
  confirmProgram(destination: TableDestination, rows: TableRows, version: number): Promise<void>;
  /** Checks the rows and writes them as the table's new files, below `directory`. The caller removes that directory in the end. */
  load(load: TableLoad, directory: string, signal: AbortSignal): Promise<LoadedTable>;
  /** Like `load`, but takes the files as they are if it can. If it returns a `plan`, run that, and give `finishLoad` the outputs of its instances. */
  beginLoad(load: TableLoad, directory: string, options: LoadOptions, signal: AbortSignal): Promise<LoadedTable & { plan?: QueryPlan }>;
  finishLoad(load: LoadedTable, outputs: readonly string[]): Promise<LoadedTable>;
  /** For a finished load with a `key` or `isChange`: a plan that removes the rows which it replaces, if there can be any. Then call `finishLoad` again. */
  beginMerge(
    load: LoadedTable,
    instancesFor: (bytes: number) => number,
    collations?: LooseColumn[],
  ): Promise<LoadedTable & { plan?: QueryPlan }>;
  readCursor(cursor: TaskCursor): Promise<StoredCursor>;
  differences: Differences;
  mirrors: Mirrors;
  relations: Relations;
  /**
   * The change for the participant `tables` of Pangu's `publish`, which makes the loads visible. It refuses with the code `Conflict` if a table's
   * columns are not those that a load has expected. Call `reload` then. After `TransactionConflict`, a merge must begin again.
   * `destinations` has the names and values as the catalogue has them, one for each staged change,
   * and nothing for a load that is committed already.
   */
  change(
    loads: readonly Pick<LoadedTable, 'directory' | 'entry'>[],
  ): Promise<{ change: unknown; destinations: (WrittenDestination | undefined)[] }>;
  /** Writes the files of these loads again, if their table was created, altered or dropped since. */
  reload(loads: readonly LoadedTable[], signal: AbortSignal): Promise<void>;
  /** Lets queries read the tables as `change` would leave them, with `at (version => '<runId>')`. It returns the codes of a refusal as above. */
  storeTrial(runId: string, tables: readonly string[], change: unknown): Promise<TriedTable[] | TrialRefusal>;
  forgetTrial(runId: string): Promise<void>;
}
