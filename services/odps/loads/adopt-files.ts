/** Finds out from their footers whether a task's files already have the final form of a table's files. The commit then only moves them. */

import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import type { DuckDBConnection } from '@duckdb/node-api';
import { typeSql } from '../../base/column-type.ts';
import { PARQUET_MAGIC, quoted, readFooterBytes } from '../../datasets/client.ts';
import type { TableRows } from '../../fuxi/tables-contract.ts';
import type { PanguClient } from '../../pangu/contract.ts';
import { typeInFiles } from '../core/column-form.ts';
import type { LoadPlan } from '../core/load-change.ts';
import type { TableFile } from '../core/stored-table.ts';
import { findColumn, isOrdered, nameInFiles, type TableColumn } from '../core/table-columns.ts';
import { columnRange } from '../engine/write-files.ts';
import { sizeOfFiles } from '../tasks/table-work.ts';
import type { Workspace } from './plan-load.ts';

/** Smaller files are merged, because each costs every query a few requests. Larger ones are divided, because changing one row rewrites a file. */
const MEAN_BYTES_MIN = 1 << 20;
const FILE_BYTES_MAX = 1 << 30;
const MERGED_FILE_BYTES_MAX = 32 << 20;

/** Undefined if the rows must be written again. That also reports any value that does not fit. */
export async function adoptFiles(
  pangu: PanguClient,
  { connection, directory }: Workspace,
  rows: TableRows,
  { layout, partition, key }: LoadPlan,
): Promise<TableFile[] | undefined> {
  const files = rows.files.filter(({ size }) => size > 0);
  const hasGoodSizes =
    (files.length === 1 || sizeOfFiles(files) >= MEAN_BYTES_MIN * files.length) &&
    files.every(({ size }) => size <= (key ? MERGED_FILE_BYTES_MAX : FILE_BYTES_MAX));
  const isPlain = layout.columns.every(
    (column) => isOrdered(column.type) && nameInFiles(column) === column.name && fitsUnchecked(column, rows),
  );
  if (!hasGoodSizes || !isPlain || partition.length < layout.partitionedBy.length) return undefined;
  const [footer, adopted] = [join(directory, 'footer.parquet'), [] as TableFile[]];
  for (const { path, size } of files) {
    const read = (start: number) => pangu.createReadStream(path, { start });
    await writeFile(footer, [PARQUET_MAGIC, await readFooterBytes({ path, size, isCompressed: false, read })]);
    const found = await describeFile(connection, footer, layout.columns);
    if (found?.rows === 0) continue;
    if (!found || layout.columns.some(({ id, isRequired }) => isRequired && found.ranges![id]!.nulls > 0)) return undefined;
    if (!partition.every((value, i) => isDeepStrictEqual(found.ranges![layout.partitionedBy[i]!], { nulls: 0, min: value, max: value })))
      return undefined;
    adopted.push({ path, size, partition, ...found });
  }
  return adopted;
}

/** Whether the stored type in a footer proves that all values fit the column. A TIMESTAMP may have fractions that a TIMESTAMP_S lacks. */
const fitsUnchecked = (column: TableColumn, rows: TableRows): boolean =>
  typeSql(typeInFiles(column)) === column.type || findColumn(rows.columns, column.name)?.type === column.type;

/** Undefined unless the file has exactly these columns, and has counted their nulls. */
export async function describeFile(
  connection: DuckDBConnection,
  path: string,
  columns: readonly TableColumn[],
): Promise<Pick<TableFile, 'rows' | 'ranges'> | undefined> {
  const ask = async (sql: string) => (await connection.runAndReadAll(sql)).getRowsJS();
  const stored = await ask(
    `select field_id::int, name, duckdb_type from parquet_schema(${quoted(path)}) where column_id > 0 order by column_id`,
  );
  if (
    !isDeepStrictEqual(
      stored,
      columns.map((column) => [column.id, column.name, typeSql(typeInFiles(column))]),
    )
  )
    return undefined;
  // A row group with a NaN or an infinity has no bounds. The catalogue has those of booleans as 0 and 1.
  const bound = (which: 'min' | 'max'): string => {
    const cases = [...new Set(columns.map(({ type }) => type))].map((type) => {
      const value = `try_cast(stats_${which}_value as ${type})`;
      const indexes = columns.flatMap((column, i) => (column.type === type ? i : []));
      return `when column_id in (${indexes}) and bool_and(${value} is not null or stats_null_count = row_group_num_rows) then ${which}(${value})${type === 'BOOLEAN' ? '::int' : ''}::varchar`;
    });
    return `case ${cases.join(' ')} end`;
  };
  const found = (await ask(
    `select sum(row_group_num_rows)::double, if(count(stats_null_count) = count(*), sum(stats_null_count), null)::double, ${bound('min')}, ${bound('max')}
     from parquet_metadata(${quoted(path)}) group by column_id order by column_id`,
  )) as [rows: number, nulls: number | null, min: string | null, max: string | null][];
  if (found.some(([, nulls]) => nulls === null)) return undefined;
  const ranges = found.map(([, nulls, min, max], i) => [columns[i]!.id, columnRange(nulls!, min ?? undefined, max ?? undefined)]);
  return { rows: found[0]?.[0] ?? 0, ranges: Object.fromEntries(ranges) };
}
