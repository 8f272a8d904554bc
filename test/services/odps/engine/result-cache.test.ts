import { mkdtemp, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Database, openDatabase } from '../../../../services/datasets/client.ts';
import { isRepeatable } from '../../../../services/datasets/duckdb/is-repeatable.ts';
import { ResultCache } from '../../../../services/odps/engine/result-cache.ts';
import { RESULT_TABLE } from '../../../../services/odps/engine/run-query.ts';
import { type EngineUnderTest, startEngine } from './engine-under-test.ts';

let directory: string;
let database: Database;
let results: ResultCache;
let odps: EngineUnderTest;
beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), 'feitian-test-results-'));
  database = await openDatabase({ threads: 1, memoryMiB: 64, directories: [directory], spillDirectory: '' });
  results = new ResultCache(directory, 3);
  odps = await startEngine();
});
afterAll(async () => {
  database?.close();
  await odps?.stop();
  await rm(directory, { recursive: true, force: true });
});

const source = (version: string, isFixed: boolean, size: number) =>
  ({ files: ['x.parquet'], sizes: [size], versions: [version], isFixed }) as never;
let runs = 0;
/** @returns which run has given the answer */
async function ask(sql: string, { version = '1', size = 1, isFixed = true, ms = 150, rows = 1, value = '0' } = {}): Promise<unknown> {
  const connection = await database.connect();
  const query = { connection, sql, views: [], tables: [{ name: 't', columns: [], source: source(version, isFixed, size) }] as never };
  await results.find(query, [], async () => {
    const endsMs = performance.now() + ms;
    while (performance.now() < endsMs);
    await connection.run(`create temp table ${RESULT_TABLE} as select ${++runs} as run, ${value} as value from range(${rows})`);
  });
  const answer = await connection.runAndReadAll(`from ${RESULT_TABLE}`);
  connection.closeSync();
  return answer.getRows()[0]![0];
}

test('the same query over the same files runs once', async () => {
  const run = await ask('select max(id) from t');
  expect(await ask('select max(id) from t')).toBe(run);
  expect(await ask('select min(id) from t')).not.toBe(run);
  expect(await ask('select max(id) from t', { version: '2' })).not.toBe(run);
  expect(await ask('select max(id) from t')).toBe(run);
  expect(await ask('select max(id) from t', { size: 2 })).not.toBe(run);
});

test.each([
  ['whose files can change under one name', 'select 1 from t', { isFixed: false }],
  ['that is quick', 'select 2 from t', { ms: 0 }],
  ['with many rows', 'select 3 from t', { rows: 10_001 }],
  ['that asks for the time', 'select today() from t', {}],
  ['that asks for the time without brackets', 'select current_timestamp from t', {}],
  ['that asks for the local time', 'select current_localtimestamp() from t', {}],
  ['with a type that Parquet lacks', 'select 4 from t', { value: '1::hugeint' }],
  ['with an interval', 'select 5 from t', { value: "interval '1 microsecond'" }],
])('the result of a query %s is not kept', async (_, sql, options) => {
  expect(await ask(sql, options)).not.toBe(await ask(sql, options));
});

test('only the last results are kept', async () => {
  const run = await ask('select 0 from t');
  for (const i of [1, 2, 3]) await ask(`select ${i}.5 from t`);
  expect(await readdir(directory)).toHaveLength(3);
  expect(await ask('select 0 from t')).not.toBe(run);
});

test.each([
  ['select sum(x), upper(y) from t where x < 3 group by y order by 1', true],
  ["select nullif(x, 0), split_part(y, '-', 1), list_sum([x]), coalesce(x, 1), count(*) from t", true],
  ['select row_number() over (order by x), lag(x) over (order by x), unnest([1]) from t, range(3)', true],
  ['select ago(interval 1 day)', false],
  ['select nullif(uuid(), x) from t', false],
  ['select current_user()', false],
  ["from glob('*')", false],
  ['select random() from t', false],
  ['select * from t where day = current_date', false],
  ['select * from t where day = (select today())', false],
  ['select * from t using sample 3', false],
  ['select slug(x) from t', false],
  ['with a as (select now() as n) select n from a, t', false],
])('%s: the result is the same each time: %s', async (sql, expected) => {
  expect(await isRepeatable(database.connection, ['select 1', sql])).toBe(expected);
});

test('a changed table has a new answer at once', async () => {
  await odps.ask('create table numbers as select range as n from range(3000)');
  const pairs = 'select count(*)::int from numbers a, numbers b where hash(a.n + b.n) > 0';
  const [[before]] = (await odps.ask(pairs)).rows as [[number]];
  expect((await odps.ask(pairs)).rows).toEqual([[before]]);
  await odps.ask('insert into numbers values (7)');
  const [[after]] = (await odps.ask(pairs)).rows as [[number]];
  expect(after).toBeGreaterThan(before);
});

test('nobody sees the results of others', async () => {
  expect((await odps.ask('select table_name from information_schema.tables')).rows).toEqual([['numbers']]);
});
