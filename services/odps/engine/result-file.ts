/** Gives the result of a query as a Parquet file, which is much quicker for a client than rows. */
import { createReadStream } from 'node:fs';
import { join } from 'node:path';
import type { DuckDBConnection } from '@duckdb/node-api';
import { parseType } from '../../base/column-type.ts';
import { succeeds } from '../../base/errors.ts';
import { scalarNamesIn, storedSql } from '../../base/stored-type.ts';
import { exactInParquet, quoted } from '../../datasets/client.ts';
import type { ResultColumn } from '../session-contract.ts';
import type { OpenQuery } from './open-query.ts';

const PIECE_BYTES = 1 << 20;

/** The columns are named by their positions, since names may repeat. */
export async function* parquetOf(
  { connection, directory }: OpenQuery,
  rows: string,
  columns: readonly ResultColumn[],
): AsyncGenerator<Buffer> {
  const path = join(directory, 'result.parquet');
  const result = `${rows} as result(${columns.map((_, i) => `c${i}`).join(', ')})`;
  const values: string[] = [];
  for (const [i, { type }] of columns.entries()) values.push(`${await sentSql(connection, result, `c${i}`, String(type))} as c${i}`);
  await connection.run(`copy (select ${values.join(', ')} from ${result}) to ${quoted(path)} (format parquet)`);
  yield* createReadStream(path, { highWaterMark: PIECE_BYTES });
}

/**
 * An interval becomes its three parts, and a column with a variant becomes JSON. A 128-bit integer becomes a decimal, or text if a value of the column
 * has 39 digits.
 */
async function sentSql(connection: DuckDBConnection, result: string, column: string, type: string): Promise<string> {
  if (type === 'INTERVAL')
    return `if(${column} is null, null, {months: 12 * year(${column}) + month(${column}), days: day(${column}),
      microseconds: (60 * hour(${column}) + minute(${column})) * 60000000 + microsecond(${column})})`;
  if (scalarNamesIn(parseType(type)).includes('VARIANT')) return `cast(${column} as json)`;
  const withDecimals = exactInParquet(type);
  const cast = `cast(${column} as ${withDecimals})`;
  const fitsDecimals = withDecimals !== type && (await succeeds(connection.run(`select max(hash(${cast})) from ${result}`)));
  return fitsDecimals ? storedSql(cast, parseType(withDecimals), 'transit') : storedSql(column, parseType(type), 'transit');
}
