/** Gives the result of a query as a Parquet file, which is much quicker for a client than rows. */
import { createReadStream } from 'node:fs';
import { join } from 'node:path';
import { exactInParquet, quoted } from '../../datasets/client.ts';
import type { ResultColumn } from '../session-contract.ts';
import type { OpenQuery } from './open-query.ts';

const PIECE_BYTES = 1 << 20;
const INTERVAL_OR_QUOTED_NAME = /"(?:[^"]|"")*"|\bINTERVAL\b/g;

/** Parquet's own intervals have only milliseconds, and no sign. So one becomes its three parts, or text inside another value. */
function storedSql(column: string, type: string): string {
  if (type === 'INTERVAL')
    return `if(${column} is null, null, {months: 12 * year(${column}) + month(${column}), days: day(${column}),
      microseconds: (60 * hour(${column}) + minute(${column})) * 60000000 + microsecond(${column})})`;
  return `cast(${column} as ${exactInParquet(type).replace(INTERVAL_OR_QUOTED_NAME, (part) => (part === 'INTERVAL' ? 'VARCHAR' : part))})`;
}

/** The columns are named by their positions, since names may repeat. */
export async function* parquetOf(
  { connection, directory }: OpenQuery,
  rows: string,
  columns: readonly ResultColumn[],
): AsyncGenerator<Buffer> {
  const [path, names] = [join(directory, 'result.parquet'), columns.map((_, i) => `c${i}`)];
  const values = columns.map(({ type }, i) => `${storedSql(names[i]!, String(type))} as ${names[i]}`);
  await connection.run(
    `copy (select ${values.join(', ')} from ${rows} as result(${names.join(', ')})) to ${quoted(path)} (format parquet)`,
  );
  yield* createReadStream(path, { highWaterMark: PIECE_BYTES });
}
