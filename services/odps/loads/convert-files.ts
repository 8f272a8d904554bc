/** Checks local Parquet files with a job's rows, and rewrites them as files of a table. */

import type { DuckDBConnection } from '@duckdb/node-api';
import { parseType, typeSql } from '../../base/column-type.ts';
import { DELETED_COLUMN } from '../../base/deletion-vectors.ts';
import { restoredSql, storedType } from '../../base/stored-type.ts';
import { quoted, quotedName } from '../../datasets/client.ts';
import type { TableColumn as RowColumn } from '../../datasets/contract.ts';
import { SqlError } from '../contract.ts';
import { castToType } from '../core/column-form.ts';
import type { LoadPlan } from '../core/load-change.ts';
import { isNullType, partitionColumns, targetColumn } from '../core/load-target.ts';
import type { TableFile } from '../core/stored-table.ts';
import { findColumn, nameInFiles, type TableColumn } from '../core/table-columns.ts';
import { defaultSql } from '../core/values-query.ts';
import type { AssignedColumn } from '../engine/check-values.ts';
import { groupRowsFor, MERGED_FILE_SIZE, writeFiles } from '../engine/write-files.ts';
import { checkFit } from './check-fit.ts';
import type { Workspace } from './plan-load.ts';

/** Errors: InvalidSql if a value does not fit. */
export async function convertFiles(
  { connection, directory }: Workspace,
  paths: readonly string[],
  columns: readonly RowColumn[],
  plan: LoadPlan,
): Promise<TableFile[]> {
  const queries: string[] = [];
  for (const group of await groupBySchema(connection, paths)) queries.push(await checkedQuery(connection, group, columns, plan));
  const query = queries.join(' union all ');
  const { layout, partition, key } = plan;
  const sizes = { fileSize: key && MERGED_FILE_SIZE, groupRows: await groupRowsFor(connection, paths) };
  if (partition.length === 0) return writeFiles(connection, query, layout, directory, sizes);
  // All rows are in one partition, so DuckDB need not sort them into partitions, and can limit the size of the files.
  const files = await writeFiles(connection, query, { ...layout, partitionedBy: [] }, directory, sizes);
  return files.map((file) => ({ ...file, partition }));
}

const listSql = (paths: readonly string[]): string => `[${paths.map(quoted).join(', ')}]`;

/** Files with different schemas are read separately, because merging their types could round values, such as long integers among doubles. */
async function groupBySchema(connection: DuckDBConnection, paths: readonly string[]): Promise<string[][]> {
  const answer = await connection.runAndReadAll(
    `select list(file_name order by file_name) as files from (
       select file_name, list([name, type, converted_type, logical_type, repetition_type, num_children::varchar, precision::varchar, scale::varchar] order by column_id) as fields
       from parquet_schema(${listSql(paths)}) group by file_name
     ) group by fields order by files`,
  );
  return answer.getRowsJS().map(([files]) => files as string[]);
}

/** Checks the rows of files with one schema. @returns a query for them, with the table's columns and types */
async function checkedQuery(
  connection: DuckDBConnection,
  paths: readonly string[],
  columns: readonly RowColumn[],
  plan: LoadPlan,
): Promise<string> {
  const { table, layout, partition } = plan;
  const stored = `read_parquet(${listSql(paths)}, hive_partitioning = false)`;
  const described = await connection.runAndReadAll(`select column_name, column_type from (describe from ${stored})`);
  const found = (described.getRows() as [string, string][]).filter(([name]) => name !== DELETED_COLUMN);
  const given = found.flatMap(([name, type]): AssignedColumn[] => {
    const merged = columns.find((column) => nameInFiles(column).toLowerCase() === name.toLowerCase());
    const to = targetColumn(table, layout, merged ?? { name, type });
    return isNullType(type) ? [] : [{ name, type: merged && isStoredAs(merged.type, type) ? merged.type : type, to }];
  });
  const restored = given.map(({ name, type }) => `${restoredSql(quotedName(name), type)} as ${quotedName(name)}`);
  const isLive = found.length < described.currentRowCount ? `not ${quotedName(DELETED_COLUMN)}` : 'true';
  const rows = `(select ${restored.join(', ') || 'null'} from ${stored} where ${isLive})`;
  const constants = new Map(partition.map((value, i) => [partitionColumns(layout)[i]!, value]));
  const sourceOf = (column: TableColumn): AssignedColumn | undefined => given.find(({ to }) => to === column);
  // A column that the task has, if only with nulls or in other files, does not get its default.
  const takesDefault = (column: TableColumn): boolean => column.default !== undefined && !findColumn(columns, column.name);
  const missing = layout.columns.find(
    (column) => column.isRequired && !takesDefault(column) && !sourceOf(column) && !constants.has(column),
  );
  if (missing && (await connection.runAndReadAll(`select 1 from ${rows} limit 1`)).currentRowCount > 0)
    throw new SqlError('InvalidSql', `the column ${missing.name} of the table ${table} is not null, but some rows have no value for it`);
  await checkFit(connection, rows, given, plan);
  for (const [column, value] of constants) {
    const source = sourceOf(column);
    if (source) await checkPartitionValue(connection, rows, source, value);
  }
  const selected = layout.columns.map((column) => {
    const [source, constant] = [sourceOf(column), constants.get(column)];
    if (!source && constant === undefined && takesDefault(column)) return defaultSql(column);
    const json = source && constant === undefined && restoredJson(table, findColumn(columns, source.name), column);
    if (json) return json;
    if (source && constant === undefined) return castToType(quotedName(source.name), column.type);
    return `cast(${constant === undefined ? 'null' : quoted(constant)} as ${column.type})`;
  });
  return `select ${selected.join(', ')} from ${rows}`;
}

/** The rows are those of a task, or of a SQL table. */
const isStoredAs = (type: string, inFile: string): boolean =>
  (['task', 'table'] as const).some((form) => typeSql(storedType(parseType(type), form)) === typeSql(parseType(inFile)));

/** A plain cast would give each of a function's objects the keys of all others. Errors: InvalidSql. */
function restoredJson(table: string, from: RowColumn | undefined, to: TableColumn): string | undefined {
  if (!from?.asJson || !/\bJSON\b|^MAP\(/.test(to.type) || to.type === from.type) return undefined;
  if ('problem' in from.asJson) throw new SqlError('InvalidSql', `the table ${table}: ${from.asJson.problem}`);
  // Unlike a cast, this allows an object to lack a field of a struct. `checkFit` has found the values that don't fit.
  return `json_transform(${from.asJson.sql}, ${quoted(JSON.stringify(to.type))})`;
}

async function checkPartitionValue(connection: DuckDBConnection, rows: string, { name, to }: AssignedColumn, value: string): Promise<void> {
  const differs = `cast(${quotedName(name)} as ${to.type}) is distinct from cast(${quoted(value)} as ${to.type})`;
  const answer = await connection.runAndReadAll(`select cast(${quotedName(name)} as varchar) from ${rows} where ${differs} limit 1`);
  for (const [found] of answer.getRows())
    throw new SqlError(
      'InvalidSql',
      `a row has ${to.name} = ${found}, but "partition" says ${value}; filter the rows, or leave out their column ${to.name}`,
    );
}
