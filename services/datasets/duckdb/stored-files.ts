/** SQL fragments with which DuckDB reads input files that were copied to the local disk. A file's `source` is its original path. */

import { DELETED_COLUMN, vectorAt } from '../../base/deletion-vectors.ts';
import { quoted, quotedName } from '../../base/sql-quote.ts';
import { DatasetError, type TableColumn } from '../contract.ts';
import { pathValue } from '../core/path-columns.ts';
import { duckDbMessage, withoutSql } from './database.ts';
import type { StoredFile } from './store-input.ts';

/** SQL for an all-null column, in place of one that the files lack. */
export const nullColumnSql = ({ name, type }: TableColumn): string => `cast(null as ${type}) as ${quotedName(name)}`;

/** SQL that turns `12.0` into `12` in a text column where integers appear both ways (`isMixed`). @param value a SQL expression */
export const normalizeMixedNumber = (value: string, { type, isMixed }: TableColumn): string =>
  isMixed && type === 'VARCHAR' ? `regexp_replace(${value}, '^(-?(0|[1-9][0-9]*))\\.0+$', '\\1')` : value;

/** Groups files that DuckDB can read together. Reading integers together with doubles would convert all to doubles and corrupt long ids. */
export function groupFiles<File>(files: readonly File[], kindOf: (file: File) => string): File[][] {
  const groups = new Map<string, File[]>();
  for (const file of files) {
    const kind = kindOf(file);
    if (!groups.has(kind)) groups.set(kind, []);
    groups.get(kind)!.push(file);
  }
  return [...groups.values()];
}

export const pathListSql = (files: readonly StoredFile[]): string => `[${files.map(({ path }) => quoted(path)).join(', ')}]`;

/** The `where` clause of a scan of these Parquet files, if one of them has a deletion vector. */
export const liveRowsSql = (files: readonly StoredFile[]): string =>
  files.some(({ source }) => vectorAt(source)) ? ` where ${quotedName(DELETED_COLUMN)} is not true` : '';

/** SQL for a value that depends on the file that a row comes from. `values` has one per file, in the order of `pathListSql`. */
export const perFileSql = (values: readonly (string | number | null)[]): string =>
  `[${values.map((value) => (typeof value === 'string' ? quoted(value) : String(value))).join(', ')}][file_index::bigint + 1]`;

/** SQL for a column whose value comes from the file's path. */
export const pathColumnValue = ({ name, type }: TableColumn, files: readonly StoredFile[]): string =>
  `cast(${perFileSql(files.map(({ source }) => pathValue(source, name)))} as ${type})`;

export const describeSources = (files: readonly StoredFile[]): string =>
  files.length === 1 ? files[0]!.source : `one of ${files.length} files, such as ${files[0]!.source}`;

/** Rethrows DuckDB's error with the file's original path instead of the local one. */
export function rethrowWithSource(error: unknown, files: readonly StoredFile[]): never {
  const message = withoutSql(duckDbMessage(error));
  if (message.startsWith('Out of Memory')) throw outOfMemory(message, error);
  const named = files.find(({ path }) => message.includes(path));
  const where = named?.source ?? describeSources(files);
  throw new DatasetError('InputCorrupt', `${where}: ${named ? message.replaceAll(named.path, named.source) : message}`, { cause: error });
}

export const outOfMemory = (message: string, cause: unknown): DatasetError =>
  new DatasetError(
    'ProgramFailed',
    `${message}\nGive it more: "resources.memoryMiB" of the task, or "memoryMiB" in the document of an odpsQuery. Half of that is for DuckDB`,
    { cause, details: { isOutOfMemory: true } },
  );
