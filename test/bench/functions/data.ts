/** Generates the benchmark's orders, and summarises a result. */
import { readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { type DuckDBConnection, DuckDBInstance } from '@duckdb/node-api';
import { quoted } from '../../../services/base/sql-quote.ts';

const SEED = 42;
const FIRST_ORDER_SECONDS = Date.UTC(2025, 0, 1) / 1_000;
const PHRASE_COUNT = 50_000;
const STATUSES = 'delivered delivered delivered delivered delivered shipped shipped paid returned cancelled';
const COUNTRIES = 'US US US DE DE CN CN GB FR JP IN BR CA IT ES NL';
const DOMAINS = 'example.com example.com example.org example.net mail.example post.example inbox.example web.example';
const NAMES = 'anna ben chen dara emil fatima greta hiro ines jonas kofi lena mei noah olga pablo';
const WORDS = `The the parcel Parcel order arrived was is not very quite late early broken fine Great good poor size colour fits small large please
  Please leave at door neighbour ring twice call before delivery gift wrap invoice refund Thanks thanks again would buy quality price fast slow box
  missing manual battery works as described and but for with my a it I to of`;

/** SQL for a number below `limit` that depends only on the seed and on the SQL values `keys`. */
const random = (keys: string, limit: number): string => `(hash(hash(${SEED}, ${keys})) % ${limit})::bigint`;

function choice(keys: string, text: string): string {
  const words = text.split(/\s+/);
  return `[${words.map(quoted).join(', ')}][1 + ${random(keys, words.length)}]`;
}

/** A comment is two of these phrases, because choosing each of its words would take longer than the benchmark. */
const PHRASES = `
  select range as number, array_to_string([${choice('range, 1, word', WORDS)} for word in range(2 + ${random('range, 2', 12)})], ' ') as text
  from range(${PHRASE_COUNT})`;

const ORDERS = `
  select
    id as order_id,
    ${random('id, 1', 5_000_000)} as customer_id,
    make_timestamp((${FIRST_ORDER_SECONDS} + id) * 1000000 + ${random('id, 2', 1_000_000)}) as ordered_at,
    ${choice('customer_id, 3', COUNTRIES)} as country,
    concat(${choice('customer_id, 4', NAMES)}, '.', customer_id, '@', ${choice('customer_id, 5', DOMAINS)}) as email,
    'SKU-' || (10000 + ${random('id, 6', 200)} * ${random('id, 7', 200)}) as product,
    ${choice('id, 8', STATUSES)} as status,
    (1 + ${random('id, 9', 8)})::integer as quantity,
    (99 + ${random('product, 10', 40_000)}) / 100 as unit_price,
    case when ${random('id, 11', 3)} = 0 then (1 + ${random('id, 12', 6)}) / 20 end as discount,
    case when ${random('id, 13', 5)} > 0 then concat(opening.text, ' ', closing.text) end as comment
  from ids
  left join phrases opening on opening.number = ${random('id, 14', PHRASE_COUNT)}
  left join phrases closing on closing.number = ${random('id, 15', PHRASE_COUNT)}`;

/** Writes files of consecutive orders with DuckDB's defaults: Snappy, and row groups of 122,880 rows. */
export async function writeOrders(paths: readonly string[], fileRows: number): Promise<void> {
  await withDuckDb(async (connection) => {
    await connection.run(`create table phrases as ${PHRASES}`);
    for (const [index, path] of paths.entries()) {
      const ids = `select range as id from range(${index * fileRows}, ${(index + 1) * fileRows})`;
      await connection.run(`copy (with ids as (${ids}) ${ORDERS}) to ${quoted(path)} (format parquet)`);
    }
  });
}

/** The columns, the number of rows and a checksum of all values of a directory of Parquet files. The order of the rows does not matter. */
export async function summaryOf(directory: string): Promise<string> {
  const rows = `read_parquet([${(await partsIn(directory)).map(quoted).join(', ')}])`;
  const columns = (await query(`describe from ${rows}`)).map(([name, type]) => `${name} ${type}`);
  const [[count, checksum] = []] = await query(`select count(*), sum(hash(*columns(*))) from ${rows}`);
  return `${count} rows of (${columns.join(', ')}) with the checksum ${checksum}`;
}

export async function mibIn(directory: string): Promise<number> {
  const files = await Promise.all((await partsIn(directory)).map((path) => stat(path)));
  return files.reduce((sum, { size }) => sum + size, 0) / 2 ** 20;
}

/** Leaves out Spark's marker and checksum files. */
async function partsIn(directory: string): Promise<string[]> {
  return (await readdir(directory)).filter((name) => /^[^._]/.test(name)).map((name) => join(directory, name));
}

const query = (sql: string): Promise<unknown[][]> => withDuckDb(async (connection) => (await connection.runAndReadAll(sql)).getRows());

async function withDuckDb<T>(use: (connection: DuckDBConnection) => Promise<T>): Promise<T> {
  const instance = await DuckDBInstance.create();
  const connection = await instance.connect();
  try {
    return await use(connection);
  } finally {
    connection.closeSync();
    instance.closeSync();
  }
}
