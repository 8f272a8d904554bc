/**
 * Stub files: empty files that stand in for a table's files while a query is planned. A partitioned table gets one per partition, with the values in
 * its path, as in `year=2026`. DuckDB then prunes the partitions, even for conditions such as `day like '2026-01-%'`.
 */

import { mkdir, symlink } from 'node:fs/promises';
import { join } from 'node:path';
import type { DuckDBConnection } from '@duckdb/node-api';
import { parseType, typeSql } from '../../base/column-type.ts';
import { quoted, quotedName } from '../../base/sql-quote.ts';
import { hasUnion, storedType } from '../../base/stored-type.ts';
import type { TableColumn } from '../contract.ts';

export interface Partitions {
  columns: readonly string[];
  /** The values of each partition, as strings that DuckDB can cast to the column types. */
  values: readonly (readonly (string | null)[])[];
}

export interface PlannedTable {
  name: string;
  columns: readonly Pick<TableColumn, 'name' | 'type'>[];
  partitions?: Partitions;
  /** Set for a view: its query, over the tables that precede it in the list. A view has no `columns`. */
  query?: string;
}

/** Keeps directory names below the file system's limit. */
const NAME_BYTES_MAX = 200;

/** A table's stub files. `names` maps the generated column names in DuckDB's plan to the real ones. */
export interface Stub {
  /** One per partition, or a single one if the table is not partitioned. */
  paths: string[];
  names: ReadonlyMap<string, string>;
}

/** SQL for a stub's column, which a single cast turns into this type. JSON can be cast to any. */
export function storedNullSql(text: string): string {
  const type = parseType(text);
  return `null::${hasUnion(type) ? 'JSON' : typeSql(storedType(type, 'task'))}`;
}

/** Creates an empty view of the table. @param directory where the stub files are written */
export async function createStub(connection: DuckDBConnection, table: PlannedTable, directory: string): Promise<Stub> {
  const { name, columns, partitions = { columns: [], values: [] } } = table;
  const isPartitioned = partitions.values.length > 0 && partitions.values.every(areValidDirectoryNames);
  const keys = isPartitioned ? partitions.columns : [];
  const aliased = columns.map((column, i) => ({ ...column, as: keys.includes(column.name) ? `p${keys.indexOf(column.name)}` : `c${i}` }));
  await mkdir(join(directory, 'files'), { recursive: true });
  const file = join(directory, 'files', 'empty.parquet');
  const stored = aliased.filter(({ as }) => as.startsWith('c')).map(({ as, type }) => `${storedNullSql(type)} as ${as}`);
  await connection.run(`copy (select ${['null as nothing', ...stored].join(', ')} where false) to ${quoted(file)} (format parquet)`);
  const paths = isPartitioned ? await linkPartitions(directory, partitions.values) : [file];
  const types = aliased.filter(({ as }) => as.startsWith('p')).map(({ as, type }) => `${as}: ${quoted(type)}`);
  const options = isPartitioned ? `hive_partitioning = true, hive_types = {${types.join(', ')}}` : 'hive_partitioning = false';
  // Parquet lacks some of DuckDB's types, so cast.
  const typed = aliased.map((column) => `cast(${column.as} as ${column.type}) as ${quotedName(column.name)}`);
  const rows = `read_parquet([${paths.map(quoted).join(', ')}], ${options})`;
  await connection.run(`create or replace temp view ${quotedName(name)} as select ${typed.join(', ')} from ${rows}`);
  return { paths, names: new Map(aliased.map((column) => [column.as, column.name])) };
}

/** Whether the values can be directory names. DuckDB would read the text "null" as null. */
const areValidDirectoryNames = (values: readonly (string | null)[]): boolean =>
  values.every((value) => value === null || (!/^null$/i.test(value) && encodeDirectoryValue(value).length <= NAME_BYTES_MAX));

/** Builds the partition directories from symlinks, so that all paths lead to the same empty file. */
async function linkPartitions(directory: string, partitions: Partitions['values']): Promise<string[]> {
  const width = partitions[0]?.length ?? 0;
  for (let i = 0; i < width; i++) {
    const level = join(directory, `${i}`);
    await mkdir(level);
    for (const value of new Set(partitions.map((values) => values[i]!)))
      await symlink(join('..', i + 1 < width ? `${i + 1}` : 'files'), join(level, `p${i}=${encodeDirectoryValue(value)}`));
  }
  return partitions.map((values) =>
    join(directory, '0', ...values.map((value, i) => `p${i}=${encodeDirectoryValue(value)}`), 'empty.parquet'),
  );
}

const NULL = '__HIVE_DEFAULT_PARTITION__';

const encodeDirectoryValue = (value: string | null): string =>
  value === null ? NULL : encodeURIComponent(value).replace(/[!'()*]|^_/g, (char) => `%${char.charCodeAt(0).toString(16)}`);
