/**
 * Empty files in the place of those of a table, for plans. If the files of a table lie in partitions, each partition has such a file too, with its values in the path,
 * as in `year=2026`. Then DuckDB leaves out those that a query does not need, also by conditions such as `day like '2026-01-%'`.
 */
import { mkdir, symlink } from 'node:fs/promises';
import { join } from 'node:path';
import type { DuckDBConnection } from '@duckdb/node-api';
import type { TableColumn } from '../../tables/contract.ts';
import { quoted, quotedName } from './database.ts';

export interface Partitions {
  /** The columns whose value all rows of a partition have in common. */
  columns: readonly string[];
  /** Of each partition, as texts that DuckDB can cast to the types of the columns. */
  values: readonly (readonly (string | null)[])[];
}

export interface PlannedTable {
  name: string;
  columns: readonly Pick<TableColumn, 'name' | 'type'>[];
  partitions?: Partitions;
  /** Of a view over the tables before it. It has no columns of its own. */
  query?: string;
}

/** Files can't have longer names. */
const NAME_BYTES_MAX = 200;

/** What DuckDB's plan calls the columns of a stand-in, whatever their names are. */
export interface StandIn {
  /** One for each partition, or one for all. */
  paths: string[];
  names: ReadonlyMap<string, string>;
}

/** Makes a table without rows. @param directory for its files */
export async function makeStandIn(connection: DuckDBConnection, table: PlannedTable, directory: string): Promise<StandIn> {
  const { name, columns, partitions = { columns: [], values: [] } } = table;
  const isDivided = partitions.values.length > 0 && partitions.values.every(areNames);
  const keys = isDivided ? partitions.columns : [];
  const named = columns.map((column, i) => ({ ...column, as: keys.includes(column.name) ? `p${keys.indexOf(column.name)}` : `c${i}` }));
  await mkdir(join(directory, 'files'), { recursive: true });
  const file = join(directory, 'files', 'empty.parquet');
  const stored = named.filter(({ as }) => as.startsWith('c')).map(({ as, type }) => `null::${type} as ${as}`);
  await connection.run(`copy (select ${['null as nothing', ...stored].join(', ')} where false) to ${quoted(file)} (format parquet)`);
  const paths = isDivided ? await linkPartitions(directory, partitions.values) : [file];
  const types = named.filter(({ as }) => as.startsWith('p')).map(({ as, type }) => `${as}: ${quoted(type)}`);
  const options = isDivided ? `hive_partitioning = true, hive_types = {${types.join(', ')}}` : 'hive_partitioning = false';
  // Parquet has not all types.
  const typed = named.map((column) => `cast(${column.as} as ${column.type}) as ${quotedName(column.name)}`);
  const rows = `read_parquet([${paths.map(quoted).join(', ')}], ${options})`;
  await connection.run(`create or replace temp view ${quotedName(name)} as select ${typed.join(', ')} from ${rows}`);
  return { paths, names: new Map(named.map((column) => [column.as, column.name])) };
}

/** DuckDB takes these texts for null. */
const areNames = (values: readonly (string | null)[]): boolean =>
  values.every((value) => value === null || (!/^null$/i.test(value) && encoded(value).length <= NAME_BYTES_MAX));

/** All partitions lead to the same file. */
async function linkPartitions(directory: string, partitions: Partitions['values']): Promise<string[]> {
  const width = partitions[0]?.length ?? 0;
  for (let i = 0; i < width; i++) {
    const level = join(directory, `${i}`);
    await mkdir(level);
    for (const value of new Set(partitions.map((values) => values[i]!)))
      await symlink(join('..', i + 1 < width ? `${i + 1}` : 'files'), join(level, `p${i}=${encoded(value)}`));
  }
  return partitions.map((values) => join(directory, '0', ...values.map((value, i) => `p${i}=${encoded(value)}`), 'empty.parquet'));
}

const NULL = '__HIVE_DEFAULT_PARTITION__';

const encoded = (value: string | null): string =>
  value === null ? NULL : encodeURIComponent(value).replace(/[!'()*]|^_/g, (letter) => `%${letter.charCodeAt(0).toString(16)}`);
