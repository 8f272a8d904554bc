/** What the runner of a container needs of the engine behind SQL tables. ODPS implements it, and `infra/runner.ts` plugs that in. */

import type { DuckDBConnection } from '@duckdb/node-api';
import type { Relation, RelationChange, RelationColumn } from '../odps/relations-contract.ts';
import type { PanguClient } from '../pangu/contract.ts';
import type { Replacement } from './differences-contract.ts';
import type { Copy, CopyChange, CopyFile, FileChanges, KeyBounds, TableReader } from './mirror-contract.ts';
import type { NamedPath } from './tables-contract.ts';

/** Each part is loaded when a task needs it. Load it before the runner becomes the sandbox user, who may be unable to read Feitian's code. */
export interface TableEngine {
  loadTableWork(): Promise<DoTableWork>;
  loadCopyWriter(): Promise<CopyWriter>;
  loadRelationWriter(): Promise<RelationWriter>;
  loadArchiveFinder(): Promise<FindSentArchives>;
}

/**
 * Does the `work` of a stage that writes a SQL table's files. Errors: DatasetError, PanguError.
 * @param to the attempt's own directory in Pangu. @returns the stage's output, which only the engine reads again
 */
export type DoTableWork = (
  pangu: PanguClient,
  workspace: { connection: DuckDBConnection; directory: string },
  work: never,
  files: { path: string; size: number }[],
  to: string,
) => Promise<{ add: Pick<CopyFile, 'path' | 'size' | 'rows'>[] }>;

export interface SentArchives {
  /** The query, with a name in place of each call that reads such a file. */
  sql: string;
  /** By the name that `sql` has for them. */
  files: Map<string, NamedPath>;
}

/** Finds the workbooks and zip files of a job's project that a query names. @param tables the names in its syntax tree. Errors: InvalidSql. */
export type FindSentArchives = (sql: string, tables: readonly string[]) => SentArchives;

export interface CopyWorkspace {
  connection: DuckDBConnection;
  /** For local files. */
  directory: string;
  pangu: PanguClient;
  signal: AbortSignal;
  /** The attempt's own directory in Pangu. */
  to: string;
  mayWriteVectors: boolean;
  allowsPortable: boolean;
}

export interface UploadSet {
  /** Takes local files over. @returns them with the paths that they have in Pangu after the next `flush` */
  add(local: CopyFile[]): Promise<CopyFile[]>;
  flush(): Promise<void>;
}

/** Gives `use` a query that it must run exactly once. */
export type RowStream = (use: (query: string) => Promise<unknown>) => Promise<unknown>;

export interface SourceChanges {
  key: string[];
  /** The rows that may have changed. All other rows of the source are in the copy. */
  local: CopyFile[];
  /** How many rows the source has. */
  rows: number;
  keys: SourceKeys;
}

export interface SourceKeys {
  /** As in `TableReader`. Absent unless the key begins with an integer. */
  countByRange: TableReader['countByRange'] | undefined;
  /** As a `RowStream`. Without `bounds`, it has all keys. */
  read(bounds: KeyBounds | undefined, use: Parameters<RowStream>[0]): Promise<unknown>;
}

type CopyColumn = CopyChange['columns'][number];
type Layout = { columns: CopyColumn[]; partitionedBy: number[] };

/** Makes the copy of a mirrored table equal to the rows of its source. */
export interface CopyWriter {
  /** The columns of the copy for these of its source. */
  copyColumns(workspace: CopyWorkspace, copy: Copy | undefined, source: readonly Omit<CopyColumn, 'id'>[]): Promise<CopyColumn[]>;
  /** Whether files that were written for one layout are valid in the other. */
  isSameLayout(a: Layout, b: Layout): boolean;
  /** @returns local files */
  storeRows(workspace: CopyWorkspace, columns: CopyColumn[], stream: RowStream): Promise<CopyFile[]>;
  rowsOf(files: readonly CopyFile[]): number;
  /** @param directory where the files wait. @param to their directory in Pangu */
  createUploadSet(pangu: PanguClient, directory: string, to: string): UploadSet;
  download(workspace: CopyWorkspace, stored: readonly CopyFile[]): Promise<CopyFile[]>;
  /** The changes that put these uploaded files in place of all others. */
  replacing(copy: Copy | undefined, add: CopyFile[]): FileChanges;
  /** @param local all rows of the source. @returns undefined if the copy should be replaced */
  applyDifference(workspace: CopyWorkspace, copy: Copy, local: CopyFile[]): Promise<FileChanges | undefined>;
  /** @returns undefined if the copy would not have as many rows as its source */
  applyChanges(workspace: CopyWorkspace, copy: Copy, changes: SourceChanges, uploads: UploadSet): Promise<FileChanges | undefined>;
  /** Gives the errors of DuckDB the codes of a task's failure. */
  asTaskError(cause: unknown, prefix?: string): unknown;
}

export interface WrittenRelation extends Pick<RelationChange, 'columns' | 'content'> {
  /** Absent for a view. */
  rows?: number;
  /** For a large table that has changed. */
  replacement?: Replacement;
}

export interface TableQuery {
  /** Returns the rows. */
  query: string;
  /** The SQL that has made them, if it is known. */
  definition: string | undefined;
}

export interface ViewNames {
  /** The catalogue's name for a table that the view names with these parts. Undefined if the cluster won't have it. */
  nameOf(parts: readonly string[]): string | undefined;
  isBuiltIn(functionName: string): boolean;
}

export interface ViewQuery {
  /** As the catalogue stores it. */
  query: string;
  /** As it runs, with one identifier for each relation. */
  resolved: string;
  /** The names of these relations, by their identifiers. */
  tables: Record<string, string>;
}

/** Turns the tables and views of a DuckDB into changes of relations. */
export interface RelationWriter {
  /** Writes the files of a table, unless `before` has the same columns and rows. A large one gets only its difference. */
  writeTable(workspace: CopyWorkspace, before: Relation | undefined, columns: RelationColumn[], rows: TableQuery): Promise<WrittenRelation>;
  writeView(before: Relation | undefined, columns: RelationColumn[], view: { query: string; reads: string[] }): WrittenRelation;
  /** @param statement a `create view`. @returns `whyNot` if the cluster can't have that view */
  readViewQuery(connection: DuckDBConnection, statement: string, names: ViewNames): Promise<ViewQuery | { whyNot: string }>;
  asTaskError: CopyWriter['asTaskError'];
}
