/** Writes rows to Parquet files for a table, on the local disk. */

import { mkdtemp } from 'node:fs/promises';
import { join } from 'node:path';
import type { DuckDBConnection } from '@duckdb/node-api';
import { parseType } from '../../base/column-type.ts';
import { tooManyDigits } from '../../base/stored-type.ts';
import { quoted, quotedName } from '../../datasets/client.ts';
import { SqlError } from '../contract.ts';
import { castToType, valueInFiles } from '../core/column-form.ts';
import { DATA_EXCEPTION } from '../core/sql-states.ts';
import type { StoredTable, TableFile } from '../core/stored-table.ts';
import { type ColumnRange, isOrdered, nameInFiles, type TableColumn } from '../core/table-columns.ts';
import { fieldIds } from './field-ids.ts';

/** Target file size. Queries prune whole files, and changing one row rewrites a whole file. */
const FILE_SIZE = '256MB';
/** For a table that jobs merge into. It is just above what compaction would join again. */
export const MERGED_FILE_SIZE = '20MB';
/** DuckDB's default. It keeps a whole row group in memory. */
const GROUP_ROWS_MAX = 122_880;
const GROUP_BYTES = 32 << 20;
/** Longest string kept as a column's maximum. Longer ones help little, and DuckDB truncates very long ones. */
const BOUND_LENGTH_MAX = 100;

/** A row of DuckDB's `return_stats` output, describing one written file. */
interface WrittenFile {
  filename: string;
  count: bigint;
  file_size_bytes: bigint;
  column_statistics: Entry<Entry<string>[]>[];
  partition_keys: Entry<string | null>[] | null;
}
interface Entry<Value> {
  key: string;
  value: Value;
}

interface FileSizes {
  fileSize?: string | undefined;
  groupRows?: number;
  /** For rows of unknown width. DuckDB allows it only without `preserve_insertion_order`. */
  limitsGroupBytes?: true;
  /** Writes no dictionaries, which have one entry for 0.0 and -0.0. */
  isPlain?: boolean;
}

/** @param query SQL that returns the table's columns in order. If it returns no rows, no file is written. Errors: InvalidSql. */
export async function writeFiles(
  connection: DuckDBConnection,
  query: string,
  { columns, partitionedBy }: Pick<StoredTable, 'columns' | 'partitionedBy'>,
  directory: string,
  { fileSize = FILE_SIZE, groupRows = GROUP_ROWS_MAX, limitsGroupBytes, isPlain }: FileSizes = {},
): Promise<TableFile[]> {
  const typed = columns.map((column, i) => `${castToType(`c${i}`, column.type)} as c${i}`);
  const stored = columns.map((column, i) => `${valueInFiles(`c${i}`, column)} as ${quotedName(nameInFiles(column))}`);
  const given = `(${query}\n) as given(${columns.map((_, i) => `c${i}`).join(', ')})`;
  const rows = `select ${stored.join(', ')} from (select ${typed.join(', ')} from ${given})`;
  const statement = await connection.prepare(rows);
  const ids = columns.map((column, i) => `${quotedName(nameInFiles(column))}: ${fieldIds(statement.columnType(i), column.id)}`);
  statement.destroySync();
  const keys = partitionedBy.map((id) => nameInFiles(columns.find((column) => column.id === id)!));
  // Two partition values can map to the same directory, so file names must be unique.
  const splitOptions =
    keys.length > 0
      ? `partition_by (${keys.map(quotedName).join(', ')}), write_partition_columns, filename_pattern '{uuid}'`
      : `file_size_bytes '${fileSize}'`;
  const groupOptions = `row_group_size ${groupRows}${limitsGroupBytes ? `, row_group_size_bytes ${GROUP_BYTES}` : ''}`;
  const encoding = isPlain ? ', dictionary_size_limit 0' : '';
  const to = await mkdtemp(join(directory, 'written-'));
  const answer = await connection
    .runAndReadAll(
      `copy (${rows}) to ${quoted(to)} (format parquet, return_stats, ${groupOptions}${encoding}, field_ids {${ids.join(', ')}}, ${splitOptions})`,
    )
    .catch((error) => Promise.reject(writeError(error, columns)));
  const written = answer.getRowObjectsJS() as unknown as WrittenFile[];
  return written
    .filter(({ count }) => count > 0n)
    .map((file) => ({
      path: file.filename,
      size: Number(file.file_size_bytes),
      rows: Number(file.count),
      partition: keys.map((key) => findValue(file.partition_keys!, key)!),
      ranges: Object.fromEntries(columns.flatMap((column) => rangeOf(column, file))),
    }));
}

function writeError(error: unknown, columns: readonly TableColumn[]): unknown {
  const typed = columns.map(({ name, type }) => ({ name, type: parseType(type) }));
  const refusal = tooManyDigits(error, typed);
  return refusal ? new SqlError('InvalidSql', refusal, { cause: error, details: { sqlState: DATA_EXCEPTION } }) : error;
}

/** The size of row groups for the rows of these local Parquet files. */
export async function groupRowsFor(connection: DuckDBConnection, paths: readonly string[]): Promise<number> {
  const answer = await connection.runAndReadAll(
    `select sum(row_group_bytes) / sum(row_group_num_rows) from parquet_metadata([${paths.map(quoted)}])`,
  );
  return Math.min(GROUP_ROWS_MAX, Math.ceil(GROUP_BYTES / (Number(answer.getRows()[0]![0]) || 1)));
}

function rangeOf(column: TableColumn, { column_statistics: all }: WrittenFile): [id: number, ColumnRange][] {
  const found = findValue(all, quotedName(nameInFiles(column)));
  // A nested column has statistics only for its fields.
  if (!found || !isOrdered(column.type)) return [];
  const [min, max, nulls] = ['min', 'max', 'null_count'].map((key) => findValue(found, key));
  // DuckDB sorts NaN as the greatest number, but omits it from these statistics.
  return [[column.id, columnRange(Number(nulls), min, findValue(found, 'has_nan') === 'true' ? undefined : max)]];
}

export function columnRange(nulls: number, min: string | undefined, max: string | undefined): ColumnRange {
  // Postgres can't store the character NUL.
  const isStorable = min !== undefined && max !== undefined && max.length <= BOUND_LENGTH_MAX && !`${min}${max}`.includes('\0');
  return { nulls, ...(isStorable && { min, max }) };
}

const findValue = <Value>(entries: readonly Entry<Value>[], key: string): Value | undefined =>
  entries.find((entry) => entry.key === key)?.value;
