/** Parquet files for users and their programs. They have Parquet's own types, since nothing tells a reader how to restore others. */
import type { DuckDBConnection } from '@duckdb/node-api';
import { type ColumnType, DECIMAL_WIDTH_MAX, mapLeaves, parseType, scalar, typeSql } from '../../base/column-type.ts';
import { quoted, quotedName } from '../../base/sql-quote.ts';
import { mapValuesSql, scalarName, storedType, unionAsStructSql } from '../../base/stored-type.ts';

const INTERVAL_HOURS_MAX = Math.floor(2 ** 32 / 3_600_000);
export const INTERVAL_LIMITS = `whole milliseconds, no negative parts, and less than ${INTERVAL_HOURS_MAX} hours beside the days`;

const isHuge = (leaf: ColumnType): boolean => /^U?HUGEINT$/.test(scalarName(leaf));

/** Replaces 128-bit integers, which Parquet would store as doubles, with decimals. Sums of integers have such a type. */
export function exactInParquet(type: string): string {
  if (!type.includes('HUGEINT')) return type;
  const inLeaves = (outer: ColumnType): ColumnType =>
    mapLeaves(outer, (leaf) => {
      if (leaf.kind === 'union') return { ...leaf, members: leaf.members.map(({ name, type }) => ({ name, type: inLeaves(type) })) };
      return isHuge(leaf) ? storedType(scalar('HUGEINT'), 'task') : leaf;
    });
  return typeSql(inLeaves(parseType(type)));
}

/** A SQL condition that is true if Parquet's own intervals lack this one. They have three unsigned parts of 32 bits. */
export function isLostInParquet(interval: string): string {
  const isNegative = ['year', 'month', 'day', 'hour', 'minute', 'microsecond'].map((part) => `${part}(${interval}) < 0`);
  return `microsecond(${interval}) % 1000 <> 0 or hour(${interval}) >= ${INTERVAL_HOURS_MAX} or ${isNegative.join(' or ')}`;
}

export interface ConvertedColumn {
  name: string;
  /** Gets SQL for the column's value. */
  convert(value: string): string;
}

/** Builds a query that converts the columns of `rows`, a table expression whose column names may repeat. Undefined if none changes. */
export function convertedQuery(rows: string, columns: readonly ConvertedColumn[]): string | undefined {
  const names = columns.map((_, i) => `c${i}`);
  const values = columns.map(({ convert }, i) => convert(names[i]!));
  if (values.every((value, i) => value === names[i])) return undefined;
  const selected = columns.map(({ name }, i) => `${values[i]} as ${quotedName(name)}`);
  return `select ${selected.join(', ')} from ${rows} as result(${names.join(', ')})`;
}

/** Returns a table expression with the same rows as the expression `rows`, in types that Parquet has. It fails for a value that would change. */
export async function exactRows(connection: DuckDBConnection, rows: string): Promise<string> {
  const described = (await connection.runAndReadAll(`describe from ${rows}`)).getRows() as [name: string, type: string][];
  const columns = described.map(([name, type]) => ({ name, convert: (value: string) => exactValue(value, parseType(type)) }));
  const query = convertedQuery(rows, columns);
  return query === undefined ? rows : `(${query})`;
}

function exactValue(value: string, type: ColumnType): string {
  return mapValuesSql(value, type, (inner, leaf) => {
    // DuckDB's writer gives the tag of a union no name, and its reader then shows none of the members' names.
    if (leaf.kind === 'union') return unionAsStructSql(inner, leaf.members, exactValue);
    if (isHuge(leaf)) return checkedInteger(inner, leaf);
    return scalarName(leaf) === 'INTERVAL' ? checkedInterval(inner) : undefined;
  });
}

function checkedInteger(value: string, type: ColumnType): string {
  const decimal = `try_cast(${value} as ${exactInParquet(typeSql(type))})`;
  const problem = ` can't be stored in Parquet, whose decimals have ${DECIMAL_WIDTH_MAX} digits. Store text instead: …::varchar`;
  return `if(${decimal} is null and ${value} is not null, error(concat('the integer ', ${value}, ${quoted(problem)})), ${decimal})`;
}

function checkedInterval(value: string): string {
  const problem = ` can't be stored in Parquet, which holds ${INTERVAL_LIMITS}. Store seconds instead: epoch(…)`;
  return `if(${isLostInParquet(value)}, error(concat('the interval ', ${value}, ${quoted(problem)})), ${value})`;
}
