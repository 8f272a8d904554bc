/** Writes a task's table with DuckDB. Types that Parquet lacks are stored as others, and the file's metadata declares the exact ones. */

import type { DuckDBConnection } from '@duckdb/node-api';
import { parseType } from '../../base/column-type.ts';
import { quoted } from '../../base/sql-quote.ts';
import { storedSql, tooManyDigits } from '../../base/stored-type.ts';
import type { TableColumn } from '../../datasets/contract.ts';
import { convertedQuery } from '../../datasets/parquet/exact-parquet.ts';
import { FuxiError } from '../contract.ts';
import { refusedColumn } from '../core/columns/column-support.ts';
import { COLUMNS_KEY, type DeclaredColumn, ORIGINALS_KEY } from '../core/columns/merge-columns.ts';
import { runQuery } from '../sql/run-query.ts';

/** A quarter of DuckDB's default, because the writer and each reader hold a whole group in memory. */
const GROUP_ROWS_MAX = 30_720;
const GROUP_BYTES = 16 << 20;
/** DuckDB writes whole vectors. */
const VECTOR_ROWS = 2_048;

/** The columns of a table and, if known, the typical uncompressed size of a row. */
export interface TableShape {
  columns: readonly DeclaredColumn[];
  rowBytes?: number;
  /** The description of a Python function's original types. */
  originals?: string | undefined;
}

/** @param rows a table expression */
export async function describeRows(connection: DuckDBConnection, rows: string): Promise<TableColumn[]> {
  return (await runQuery(connection, `describe from ${rows}`)).map(([name, type]) => ({ name: String(name), type: String(type) }));
}

/** The columns of a table expression. Errors: InvalidJob if a table can't hold one of them. */
export async function declareColumns(connection: DuckDBConnection, rows: string): Promise<DeclaredColumn[]> {
  const columns = await describeRows(connection, rows);
  const refusal = refusedColumn(columns, 'table');
  if (refusal) throw new FuxiError('InvalidJob', refusal);
  return columns.map(({ name, type }) => ({ name, type: parseType(type) }));
}

/** @returns the number of rows. Errors: InvalidJob. */
export async function writeTable(
  connection: DuckDBConnection,
  rows: string,
  { columns, rowBytes = 0, originals }: TableShape,
  path: string,
): Promise<number> {
  const stored = columns.map(({ name, type }) => ({ name, convert: (value: string) => storedSql(value, type, 'task') }));
  const entries = Object.entries({ [COLUMNS_KEY]: JSON.stringify(columns), ...(originals && { [ORIGINALS_KEY]: originals }) });
  const metadata = `kv_metadata {${entries.map(([key, text]) => `${quoted(key)}: encode(${quoted(text)})`).join(', ')}}`;
  const groupRows = Math.min(GROUP_ROWS_MAX, VECTOR_ROWS * Math.max(1, Math.floor(GROUP_BYTES / rowBytes / VECTOR_ROWS)));
  // DuckDB refuses a limit in bytes while it preserves the order of rows.
  const [[isOrdered] = []] = await runQuery(connection, "select current_setting('preserve_insertion_order')");
  const groupBytes = isOrdered ? '' : `, row_group_size_bytes ${GROUP_BYTES}`;
  const options = `format parquet, row_group_size ${groupRows}${groupBytes}, ${metadata}${fieldIdsOption(columns)}`;
  try {
    const [[count] = []] = await runQuery(
      connection,
      `copy (${convertedQuery(rows, stored) ?? `from ${rows}`}) to ${quoted(path)} (${options})`,
    );
    return Number(count);
  } catch (error) {
    const refusal = tooManyDigits(error, columns);
    throw refusal ? new FuxiError('InvalidJob', refusal) : error;
  }
}

/** Numbers the columns as a new SQL table does, so that such a table can take the file as it is. */
const fieldIdsOption = (columns: readonly DeclaredColumn[]): string =>
  `, field_ids {${columns.map(({ name }, i) => `${quoted(name)}: ${i + 1}`).join(', ')}}`;
