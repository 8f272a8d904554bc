import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DuckDBInstance } from '@duckdb/node-api';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { askIn, type EngineUnderTest, ROOT, startEngine } from './engine-under-test.ts';

let odps: EngineUnderTest;
let shared: string;
beforeAll(async () => {
  shared = await mkdtemp(join(tmpdir(), 'feitian-test-shared-'));
  odps = await startEngine({}, [shared]);
});
afterAll(async () => {
  await odps?.stop();
  await rm(shared, { recursive: true });
});

const textsOf = async (sql: string, ...values: number[]) => (await odps.ask(sql, ...values)).rows.map((row) => row.map(String).join('|'));

async function parquetOf(query: string): Promise<Buffer> {
  const connection = await (await DuckDBInstance.create()).connect();
  await connection.run(`copy (${query}) to '${shared}/made.parquet'`);
  connection.closeSync();
  return readFile(`${shared}/made.parquet`);
}

test('a column of Parquet that gets another name is named in a note', async () => {
  // DuckDB would not write two such names.
  const file = (await parquetOf('select 1 as userId, 2 as userIX, 3 as userId_7')).toString('latin1').replaceAll('userIX', 'userID');
  await odps.pangu.writeFile('/users.parquet', Buffer.from(file, 'latin1'));
  const session = await odps.engine.open(ROOT);
  const { notes } = await (await session.prepare("from 'pangu://test/users.parquet'")).run([], new AbortController().signal);
  await session.close();
  expect(notes).toEqual([expect.stringMatching(/^userID has become userID_1: /)]);
});

test('an inserted value does not depend on the values of other rows', async () => {
  await odps.ask('create table mixed (id bigint, exact decimal(38, 3), text text, large double)');
  await odps.ask(
    "insert into mixed values (9007199254740993, 12345678901234567890.123, 1.5, $1), (1e3, 5e-1, 2, 1), (null, '1', '007', null)",
    1e20,
  );
  expect(await textsOf('from mixed')).toEqual([
    '9007199254740993|12345678901234567890.123|1.5|100000000000000000000',
    '1000|0.500|2|1',
    'null|1.000|007|null',
  ]);
  await expect(odps.ask('insert into mixed (id) values (1), (7.5)')).rejects.toThrow('7.5 does not fit into the column id');
  await expect(odps.ask('insert into mixed (large) (values (9007199254740993), (1e3))')).rejects.toThrow('9007199254740993 does not fit');
  await odps.ask('create table others (span interval, list bigint[])');
  await odps.ask("insert into others values ('1 month 2 days', '[1, 2]')");
  expect(await textsOf('from others')).toEqual(['1 month 2 days|[1, 2]']);
});

test('times, lists and structs are converted one by one', async () => {
  await odps.ask('create table apart (seen timestamp, zoned timestamptz, ids bigint[], pair struct(id bigint))');
  await odps.ask(`insert into apart values (date '2026-01-01', timestamp '2026-01-01', [1e3], {id: 1e3},),
    ('2026-01-02 10:30', '2026-01-02 10:30:00+02', [9007199254740993], {id: 9007199254740993}), (null, null, '[1]', null),`);
  expect(await textsOf('select seen::text, zoned::text, ids::text, pair.id from apart')).toEqual([
    '2026-01-01 00:00:00|2026-01-01 00:00:00+00|[1000]|1000',
    '2026-01-02 10:30:00|2026-01-02 08:30:00+00|[9007199254740993]|9007199254740993',
    'null|null|[1]|null',
  ]);
});

test.each([
  ['date', "('2026-01-01'), (timestamp '2026-01-01 10:30')"],
  ['date', "('0044-03-15 BC')"],
  ['timestamp', "('01/02/03')"],
  ['timestamp', "('2026-01-01 10:30:00.1234567')"],
  ['decimal(38, 2)', '(12345678901234567890.001)'],
  ['real', '(1e39)'],
  ['timestamptz', "('2026-01-01 01:02:03 Europe/Oslo'), ('2026-01-01 01:02:03')"],
  ['time', "('01:02:03 PM')"],
  ['timestamptz', "('2026-07-01 01:02:03 PST ')"],
  ['int[]', "('[1.5]')"],
  ['struct(a int)', '({a: 1}), ({a: 1.5})'],
  ['blob', "('\\x6869')"],
])('a column of the type %s refuses %s', async (type, rows) => {
  await odps.ask('drop table if exists narrow');
  await odps.ask(`create table narrow (v ${type})`);
  await expect(odps.ask(`insert into narrow values ${rows}`)).rejects.toThrow('does not fit into the column v');
});

test('long ids stay whole beside Parquet files with doubles', async () => {
  const files = ['select 9007199254740993 as id union all select 2', 'select unnest([1.5, 2])::double as id'];
  for (const [i, query] of files.entries()) await odps.pangu.writeFile(`/ids/${i}.parquet`, await parquetOf(query), { parents: true });
  expect(await textsOf("from 'pangu://test/ids'")).toEqual(['9007199254740993', '2', '1.5', '2']);
});

test('a long id in a query stays whole where numbers in text are sorted', async () => {
  await odps.pangu.writeFile('/sorted.csv', 'id,price\n9007199254740993,9.10\n9007199254740993,10.5\n9007199254740992,1.0\n');
  expect(await textsOf("select price from 'pangu://test/sorted.csv' where id = 9007199254740993 order by price")).toEqual(['9.10', '10.5']);
});

test.each(["'pangu://test/spelled.csv'", "(select v from 'pangu://test/spelled.csv')", "(from read_csv('pangu://test/spelled.csv'))"])(
  'the largest of numbers in several spellings is the same in %s',
  async (from) => {
    await odps.pangu.writeFile('/spelled.csv', 'v\n9\n10\n1.5\n1.50\n');
    expect(await textsOf(`select max(v) from ${from}`)).toEqual(['10']);
  },
);

test('a column that only has the name of such numbers keeps its own order', async () => {
  await odps.pangu.writeFile('/namesake.csv', 'v,w\n1.5,b\n1.50,c\n9,a\n');
  const renamed = "(select w as v from 'pangu://test/namesake.csv')";
  expect(await textsOf(`select v from ${renamed} order by v`)).toEqual(['a', 'b', 'c']);
  expect(await textsOf(`select max(v) from ${renamed}`)).toEqual(['c']);
});

test('a column of text keeps its order beside numbers in text with the same name', async () => {
  await odps.pangu.writeFile('/prices.csv', 'id,v\n1,10.50\n2,9.5\n3,100\n');
  await odps.pangu.writeFile('/codes.csv', 'id,v\n1,9\n2,10\n3,1a\n');
  const both = "'pangu://test/prices.csv' a join 'pangu://test/codes.csv' b using (id)";
  expect(await textsOf(`select id from ${both} order by a.v`)).toEqual(['2', '1', '3']);
  expect(await textsOf(`select id from ${both} order by b.v`)).toEqual(['2', '3', '1']);
  expect(await textsOf(`select max(a.v), min(b.v) from ${both}`)).toEqual(['100|10']);
  expect(await textsOf(`select max(price), min(code) from (select a.v as price, b.v as code from ${both})`)).toEqual(['100|10']);
});

test('months in directories keep their zeros, and can be compared with numbers', async () => {
  for (const month of ['01', '10', '2']) await odps.pangu.writeFile(`/months/month=${month}/a.csv`, 'n\n1\n', { parents: true });
  expect(await textsOf("select month from 'pangu://test/months' order by month")).toEqual(['01', '2', '10']);
  expect(await textsOf("select month from 'pangu://test/months' where month > 2")).toEqual(['10']);
});

test('a file without its cluster is an unknown table', async () => {
  await expect(odps.ask("from 'sales.csv'")).rejects.toMatchObject({
    code: 'UnknownTable',
    details: { hint: expect.stringContaining('pangu://') },
  });
});

test.each(['1.000001 second', '-1 day', '-5 minutes', '2000 hours'])(
  "the interval %s is stored in a table, but refused for a file with Parquet's own type",
  async (text) => {
    await odps.ask(`create or replace table spans as select interval '${text}' as span`);
    expect(await textsOf(`select (span = interval '${text}')::text from spans`)).toEqual(['true']);
    const session = await odps.engine.open({ ...ROOT, may: () => true });
    onTestFinished(() => session.close());
    for (const value of ['span', '{gaps: [span]}'])
      await expect(askIn(session, `copy (select ${value} from spans) to 'pangu://test/spans.parquet'`)).rejects.toThrow(
        "can't be stored in Parquet",
      );
  },
);

test.each([
  ['double', "'nan'", "'infinity'"],
  ['decimal(38, 10)', '1.5', '2.25'],
  ['timestamptz', "'2026-01-01 10:00:00+02'", "'2026-01-02 00:00:00+00'"],
])('a condition finds the partition of a %s', async (type, one, other) => {
  await odps.ask('drop table if exists parted');
  await odps.ask(`create table parted (id integer, v ${type}, w ${type}) partitioned by (v)`);
  await odps.ask(`insert into parted values (1, ${one}, ${one}), (2, ${other}, ${other})`);
  expect([await textsOf(`select id from parted where v = ${one}`), await textsOf(`select id from parted where w = ${one}`)]).toEqual([
    ['1'],
    ['1'],
  ]);
});

test('a path means the file of exactly that name', async () => {
  for (const [name, n] of [
    ['a[1]', 1],
    ['a1', 2],
    ['A1', 3],
  ] as const)
    await odps.pangu.writeFile(`/named/${name}.csv`, `n\n${n}\n`, { parents: true });
  expect(await textsOf("from 'pangu://test/named/a[1].csv'")).toEqual(['1']);
  await expect(odps.ask("from 'pangu://test/named/a1.csv', 'pangu://test/named/A1.csv'")).rejects.toThrow('differ only in capital letters');
  expect(await textsOf("from 'pangu://test/named/a1.csv', read_csv('pangu://test/named/A1.csv')")).toEqual(['2|3']);
});

test('files in shared directories are read as they are now, by those who may', async () => {
  await mkdir(`${shared}/in`);
  const session = await odps.engine.open({
    name: 'ann',
    capabilities: [{ resource: `fuxi://test/files${shared}/in`, operations: ['read'] }],
  });
  for (const n of [1, 2]) {
    await writeFile(`${shared}/in/a.parquet`, await parquetOf(`select ${n} as n`));
    expect((await askIn(session, `from 'file://${shared}/in/*.parquet'`)).rows).toEqual([[n]]);
  }
  await expect(askIn(session, `from 'file://${shared}/made.parquet'`)).rejects.toMatchObject({ code: 'PermissionDenied' });
  await expect(askIn(session, `from 'file://${shared}/in/../made.parquet'`)).rejects.toThrow();
  await session.close();
  const all = await odps.engine.open({ name: 'root', capabilities: [], may: () => true });
  await expect(askIn(all, "from 'file:///etc/passwd'")).rejects.toThrow(`only below ${shared}`);
  await all.close();
});
