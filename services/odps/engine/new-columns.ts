import { join } from 'node:path';
import { GenerationCache } from '../../base/generation-cache.ts';
import { jsonHash } from '../../base/json-hash.ts';
import { exactInParquet, quoted, quotedName } from '../../datasets/client.ts';
import { SqlError } from '../contract.ts';
import type { TableColumn } from '../core/table-columns.ts';
import type { OpenQuery } from './open-query.ts';

/** Each load asks for the types of its columns. */
const storedTypes = new GenerationCache<string[]>(1_000);

/** The types that new columns of a table get: what DuckDB reads back after writing them to Parquet. Errors: InvalidSql if one can't be stored. */
export async function storableColumns<Column extends Pick<TableColumn, 'name' | 'type'>>(
  { connection, directory }: Pick<OpenQuery, 'connection' | 'directory'>,
  columns: readonly Column[],
): Promise<Column[]> {
  // Intervals inside lists and structs would silently lose their microseconds.
  const unstorable = columns.find(({ type }) => type !== 'INTERVAL' && /\bUNION\(|\bINTERVAL\b/.test(type.replace(/"[^"]*"/g, '')));
  if (unstorable) throw new SqlError('InvalidSql', `the column ${unstorable.name} has a type that tables can't store: ${unstorable.type}`);
  const path = join(directory, 'columns.parquet');
  const nulls = columns.map(({ name, type }) => `cast(null as ${exactInParquet(type)}) as ${quotedName(name)}`);
  const types = await storedTypes.orCompute(jsonHash(nulls), async () => {
    await connection.run(`copy (select ${nulls.join(', ')} where false) to ${quoted(path)} (format parquet)`);
    const stored = await connection.runAndReadAll(`select column_type from (describe from read_parquet(${quoted(path)}))`);
    return stored.getRows().map(([type]) => String(type));
  });
  return columns.map((column, i) => ({ ...column, type: types[i]! }));
}
