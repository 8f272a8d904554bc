/** DuckDB drops the keys of an object that its struct type lacks. A type that was inferred from samples may lack some, so this finds them. */
import type { DuckDBConnection, DuckDBType } from '@duckdb/node-api';
import { quoted } from '../../base/sql-quote.ts';
import { DatasetError, type TableColumn } from '../contract.ts';
import { KEYS_MAX } from '../core/json-shape.ts';
import { pathOfColumn, pathSegment } from '../core/key-paths.ts';
import { typeMismatch } from '../core/type-mismatch.ts';

/**
 * Fails on keys that the columns' types lack, and suggests types that keep them.
 * @param objects SQL for a table with each row's text in the column `json`
 */
export async function refuseOtherNestedKeys(
  connection: DuckDBConnection,
  input: string,
  columns: readonly TableColumn[],
  objects: string,
): Promise<void> {
  const nested = columns.filter(({ type, isGiven }) => !isGiven && type.includes('STRUCT('));
  if (nested.length === 0) return;
  const nulls = await connection.run(`select ${nested.map(({ type }) => `cast(null as ${type})`).join(', ')}`);
  const lists = nested.flatMap((column, i) => otherKeysSql(`parts[${i + 1}]`, nulls.columnType(i), pathOfColumn(column)));
  // One call extracts all columns, so that a row is parsed once.
  const parts = `select json_extract(json, [${nested.map((column) => quoted(pathOfColumn(column))).join(', ')}]) as parts from ${objects}`;
  const found = await connection.runAndReadAll(
    `select distinct unnest(${joinedSql(lists)}) as path from (${parts}) order by path limit ${KEYS_MAX + 1}`,
  );
  const paths = found.getRows().map(([path]) => String(path));
  if (paths.length === 0) return;
  if (paths.length > KEYS_MAX)
    throw new DatasetError(
      'InputCorrupt',
      `more than ${KEYS_MAX} keys, such as ${paths[0]}, were in no sample of the files; to keep all keys, give their column the type json in "types"`,
    );
  throw typeMismatch(`there is a key ${paths[0]}`, { table: input, types: Object.fromEntries(paths.map((path) => [path, 'json'])) });
}

const joinedSql = (lists: readonly string[]): string => `list_concat(${lists.join(', ')})`;

/** SQL for lists with the paths of the keys that the JSON `value` has, and `type` lacks. */
function otherKeysSql(value: string, type: DuckDBType, path: string, depth = 0): string[] {
  const item = `item${depth}`;
  if ('entryNames' in type) {
    const others = `list_filter(json_keys(${value}), lambda ${item}: ${item} not in (${type.entryNames.map(quoted).join(', ')}))`;
    const paths = `list_transform(${others}, lambda ${item}: ${quoted(`${path}/`)} || replace(replace(${item}, '~', '~0'), '/', '~1'))`;
    const inFields = type.entryNames.flatMap((key, i) =>
      otherKeysSql(`json_extract(${value}, ${quoted(pathSegment(key))})`, type.entryTypes[i]!, path + pathSegment(key), depth),
    );
    return [paths, ...inFields];
  }
  if (!('valueType' in type)) return [];
  const isMap = 'keyType' in type;
  const inItems = otherKeysSql(item, type.valueType, isMap ? `${path}/*` : path, depth + 1);
  if (inItems.length === 0) return [];
  return [`flatten(list_transform(json_extract(${value}, '${isMap ? '$.*' : '$[*]'}'), lambda ${item}: ${joinedSql(inItems)}))`];
}
