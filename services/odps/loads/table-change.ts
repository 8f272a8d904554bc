/** A job's write to one table: what it expects to find, and what it adds and removes. Loads, merges, mirrors and private databases all end as one. */
import type { CopyState } from '../copies-contract.ts';
import { filesOfBatch } from '../core/batches.ts';
import type { TableLayout } from '../core/load-target.ts';
import type { StoredTable, TableFile } from '../core/stored-table.ts';
import { overlap } from './manifest.ts';

export interface TableChange {
  table: string;
  owner: string;
  expects: Expectation;
  /** `describe` changes no row and adds no version. A `merge` or `insert` without any effect adds none either. */
  kind: 'overwrite' | 'merge' | 'insert' | 'describe';
  /** The layout for which the files were written. */
  layout: TableLayout;
  remove: Removal;
  /** The files with the new rows, in the job's directory. */
  add: TableFile[];
  /** The same for the rows of removed files that stay. */
  carry: TableFile[];
  /** The id and the spelling are for a table that the change creates. */
  newId?: string | undefined;
  spelling?: string | null | undefined;
  /** Set if the change may create the table's schema. */
  schema?: { spelling?: string | undefined } | undefined;
  /** Set if the table becomes a view. `reads`: the relations that its query names. */
  view?: { query: string; reads: string[] } | undefined;
  /** Set if the types come from the rows. */
  inferred?: {
    /** The rows decide the types of all columns, as for a new table. */
    startsOver: boolean;
    /** The ids of the columns that show no type. */
    withoutValues: number[];
  };
  /** The programs that give the table its columns (follow-program.ts). */
  programs?: string[];
  /** The writer of a cursor's rows, and the columns that a merge has compared (core/writers.ts). */
  writer?: string | undefined;
  key?: string[] | undefined;
  /** Set if the writer also owns the comments of the table and its columns. A mirror stores its state with them. */
  description?: { comment: string | null; state?: Omit<CopyState, 'version'> };
}

/** The files to remove: these paths, and whatever is in the scope at the commit. */
export interface Removal {
  paths: string[];
  scope?: Scope | undefined;
}

export type Scope =
  | { kind: 'all' }
  | { kind: 'partitions'; partitions: string[][] }
  | { kind: 'batches'; batches: string[]; isCleared: boolean };

/** A mirror and a private database expect the table with which their run began. Their `stamp` is absent if there was none. */
export type Expectation =
  | { kind: 'copy' | 'relation'; stamp: string | undefined }
  | { kind: 'load'; columns: ExpectedColumns[]; rows?: ExpectedRows | 'outdated' | undefined };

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
  /** The files that had some of the keys. */
  paths: string[];
  /** Set if the change stands for all rows of the table: the hash of all its paths. */
  pathsHash?: string | undefined;
}

export type ScopedFile = Pick<TableFile, 'path'> & Partial<Pick<TableFile, 'partition' | 'ranges'>>;

/** Errors: InvalidSql if a batch could end up in the table twice. */
export function filesInScope<File extends ScopedFile>(table: string, files: readonly File[], scope: Scope | undefined): File[] {
  if (!scope) return [];
  if (scope.kind === 'all') return [...files];
  if (scope.kind === 'partitions') return files.filter(({ partition = [] }) => scope.partitions.some((each) => overlap(each, partition)));
  return scope.batches.flatMap((batch) => filesOfBatch(table, files, batch, { isCleared: scope.isCleared, nowMs: Date.now() }));
}

/** The table as it will be, with its present version, and the new files still in the job's directory. Undefined if it lacks a file to remove, as after a compaction. */
export function applyChange(before: StoredTable | undefined, change: TableChange): StoredTable | undefined {
  const { table: name, owner, kind, layout, remove, add, carry, newId = '', view, description } = change;
  const { id = newId, version = 0, files = [], comment = null, query = null } = before ?? {};
  const paths = new Set(files.map(({ path }) => path));
  if (!remove.paths.every((path) => paths.has(path))) return undefined;
  const removed = new Set([...remove.paths, ...filesInScope(name, files, remove.scope).map(({ path }) => path)]);
  return {
    id,
    name,
    owner,
    version,
    ...layout,
    comment: description ? description.comment : comment,
    query: kind === 'describe' ? query : (view?.query ?? null),
    files: [...files.filter(({ path }) => !removed.has(path)), ...carry, ...add],
  };
}
