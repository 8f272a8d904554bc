import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import { removeLeftovers } from '../../../../services/odps/store/remove-leftovers.ts';
import { TABLES_DIRECTORY } from '../../../../services/odps/store/store-files.ts';
import { askIn, type EngineUnderTest, ROOT, startEngine } from './engine-under-test.ts';

const DAY_MS = 24 * 3_600_000;
let odps: EngineUnderTest;
beforeAll(async () => {
  odps = await startEngine();
});
afterEach(async () => {
  for (const [name] of (await odps.ask('show tables')).rows) await odps.ask(`drop table "${name}"`);
});
afterAll(() => odps?.stop());

test('a table keeps what a query gave, and gets more rows', async () => {
  await odps.ask("create table Sales as select 1 as id, '1.10' as version, sum(range) as total from range(10)");
  await odps.ask("insert into sales values (2, '1.9', 7)");
  expect(await odps.ask('select * from sales order by id')).toEqual({
    columns: ['id INTEGER', 'version VARCHAR', 'total HUGEINT'],
    rows: [
      [1, '1.10', 45n],
      [2, '1.9', 7n],
    ],
  });
  expect((await odps.ask('show tables')).rows).toEqual([['sales', 2n, expect.any(BigInt), 'user/root', 'table', null]]);
  expect((await odps.ask('describe sales')).rows.map(([name]) => name)).toEqual(['id', 'version', 'total']);
  expect(await odps.stored()).toEqual([]);
});

test('queries can read one column after the other', async () => {
  await odps.ask("create table wide as select 1 as id, 1.5 as price, date '2026-01-01' as day");
  expect((await odps.ask('select id from wide where price > 1')).rows).toEqual([[1]]);
  expect((await odps.ask('select id, price::varchar, day::varchar from wide')).rows).toEqual([[1, '1.5', '2026-01-01']]);
});

test('an answer says what was changed', async () => {
  const session = await odps.engine.open(ROOT);
  const run = async (sql: string) => (await session.prepare(sql)).run([], new AbortController().signal);
  expect(await run('create table t as from range(3) t(x)')).toMatchObject({ command: 'CREATE TABLE', changed: 3, columns: [] });
  expect(await run('insert into t select x + 3 from t')).toMatchObject({ command: 'INSERT', changed: 3 });
  expect(await run('drop table t')).toMatchObject({ command: 'DROP TABLE' });
  await session.close();
});

test.each([
  ['create table known as select 2', 'TableExists', 'there is a table known already'],
  ['insert into unknown select 1', 'UnknownTable', 'there is no table unknown'],
  ['insert into known values (7.50)', 'InvalidSql', '7.50 does not fit into the column x, which is INTEGER'],
  ['insert into known select 1, 2', 'InvalidSql', 'the table known has 1 columns, but the query gives 2'],
  ["insert into known select 'x'", 'InvalidSql', 'x does not fit into the column x, which is INTEGER'],
  ['drop table unknown', 'UnknownTable', 'there is no table unknown'],
  ['create table bad as select y', 'InvalidSql', 'Referenced column "y"'],
])('%s is refused, and changes nothing', async (sql, code, message) => {
  await odps.ask('create table known as select 1 as x');
  await expect(odps.ask(sql)).rejects.toMatchObject({ code, message: expect.stringContaining(message) });
  expect((await odps.ask('from known')).rows).toEqual([[1]]);
  expect((await odps.ask('show tables')).rows).toHaveLength(1);
});

test('what is done already can be allowed', async () => {
  await odps.ask('create table if not exists t as select 1 as x');
  await odps.ask('create table if not exists t as select 2 as x');
  expect((await odps.ask('from t')).rows).toEqual([[1]]);
  await odps.ask('drop table if exists t');
  await odps.ask('drop table if exists t');
});

test('of two that create the same table at the same time, one is refused', async () => {
  const tries = await Promise.allSettled([1, 2].map((x) => odps.ask(`create table raced as select ${x} as x`)));
  expect(tries.map(({ status }) => status).sort()).toEqual(['fulfilled', 'rejected']);
  expect(tries.find(({ status }) => status === 'rejected')).toMatchObject({ reason: { code: 'TableExists' } });
});

test('tables need rights of their own', async () => {
  await odps.ask('create table open as select 1 as x');
  await odps.ask('create table closed as select 1 as x');
  const reader = { name: 'user/ann', capabilities: [{ resource: 'odps://test/tables/open', operations: ['read' as const] }] };
  const session = await odps.engine.open(reader);
  expect((await askIn(session, 'from open')).rows).toEqual([[1]]);
  expect((await askIn(session, 'show tables')).rows.map(([name]) => name)).toEqual(['open']);
  for (const sql of ['from closed', 'describe closed', 'insert into open select 2', 'drop table open', 'create table mine as select 1'])
    await expect(askIn(session, sql)).rejects.toMatchObject({ code: 'PermissionDenied' });
  await session.close();
});

test('files that no table has are deleted after a day', async () => {
  await odps.ask('create table kept as select 1 as x');
  await odps.ask('create table dropped as select 1 as x');
  await odps.ask('drop table dropped');
  const files = async () => (await odps.pangu.glob(`${TABLES_DIRECTORY}/**`)).length;
  const before = await files();
  await removeLeftovers(odps.db, odps.pangu, Date.now());
  expect(await files()).toBe(before);
  await removeLeftovers(odps.db, odps.pangu, Date.now() + 2 * DAY_MS);
  expect(await files()).toBe(1);
  expect((await odps.ask('from kept')).rows).toEqual([[1]]);
});
