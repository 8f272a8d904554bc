import { afterAll, beforeAll, expect, test } from 'vitest';
import { askIn, type EngineUnderTest, startEngine } from './engine-under-test.ts';

let odps: EngineUnderTest;
const rowsOf = async (sql: string) => (await odps.ask(sql)).rows;
beforeAll(async () => {
  odps = await startEngine();
  await odps.ask('create schema Sales');
  await odps.ask("create table orders as select 1 as id, 'default' as kind");
  await odps.ask("create table sales.orders as select 2 as id, 'sales' as kind");
  await odps.ask('create view sales.both as from orders union all from sales.orders');
});
afterAll(() => odps?.stop());

test.each([
  ['select id from orders', [1]],
  ['select id from public.orders', [1]],
  ['select id from "default"."public"."orders"', [1]],
  ['select orders.id from SALES.Orders', [2]],
  ['select feitian.sales.orders.id from feitian.sales.orders', [2]],
  ['select id from (select "sales"."orders".* from "sales"."orders")', [2]],
  ['select a.id + b.id from sales.orders a, orders b', [3]],
  ['select id from sales.both order by id', [1, 2]],
  ['select id from (table sales.orders)', [2]],
  ['select sales.orders.id from sales.orders at (version => 1)', [2]],
  ['select 1 where (select id from sales.orders) between 1 and 2', [1]],
  ['with orders as (select 9 as id) select id from public.orders', [1]],
  ['select sales.orders.id from orders, sales.orders where public.orders.id = 1', [2]],
  ['select (select sales.orders.id from orders) from sales.orders', [2]],
  ['select (select sales.orders.id from (select 7 as id) orders) from sales.orders', [2]],
  ['select orders.id from orders union all select orders.id from sales.orders', [1, 2]],
  ['select id from (select sales.orders.* from orders, sales.orders)', [2]],
])('%s finds its table', async (sql, ids) => {
  expect((await rowsOf(sql)).flat()).toEqual(ids);
});

test('a mistake behind a schema is shown at its position', async () => {
  const sql = 'select id from sales.orders where idd = 1';
  await expect(odps.ask(sql)).rejects.toMatchObject({ details: { position: sql.indexOf('idd') + 1 } });
  await expect(odps.ask('from nowhere.orders')).rejects.toMatchObject({ code: 'UnknownTable', details: { position: 6 } });
});

test('changes reach the table of their schema only', async () => {
  await odps.ask('create table t as select 1 as n');
  await odps.ask('create table sales.t (n integer)');
  await odps.ask('insert into sales.t values (1), (2)');
  await odps.ask('update sales.t set n = t.n * 10 where sales.t.n = 2');
  await odps.ask('delete from sales.t where n = 1');
  await odps.ask("comment on column sales.t.n is 'a number'");
  await odps.ask('alter table sales.t rename to u');
  expect([await rowsOf('from t'), await rowsOf('from sales.u')]).toEqual([[[1]], [[20]]]);
  expect((await rowsOf('describe sales.u'))[0]!.at(-1)).toBe('a number');
  expect((await rowsOf('show create table sales.u'))[0]![1]).toMatch(/^create table "sales"."u"/);
  expect((await rowsOf('describe sales.both')).map(([name]) => name)).toEqual(['id', 'kind']);
});

test('a change finds its own table beside one of the same name', async () => {
  await odps.ask('create table sales.twin as select range as id from range(3)');
  await odps.ask('create table twin as select 1 as id');
  await odps.ask('delete from sales.twin where exists (select 1 from public.twin where public.twin.id = sales.twin.id)');
  await odps.ask('update twin set id = (select max(sales.twin.id) + public.twin.id from sales.twin)');
  expect([await rowsOf('from sales.twin'), await rowsOf('from twin')]).toEqual([[[0n], [2n]], [[3]]]);
  const unclear = odps.ask('delete from sales.twin where exists (from twin where twin.id = sales.twin.id)');
  await expect(unclear).rejects.toThrow('give each of them an alias');
});

test('a table needs its schema, and a schema with tables stays', async () => {
  await expect(odps.ask('create table other.t (n integer)')).rejects.toThrow('there is no schema other');
  await expect(odps.ask('alter table orders rename to other.t')).rejects.toThrow('there is no schema other');
  await expect(odps.ask('create schema sales')).rejects.toMatchObject({ code: 'TableExists' });
  await expect(odps.ask('create schema pg_catalog')).rejects.toMatchObject({ code: 'InvalidSql' });
  await expect(odps.ask('drop schema sales')).rejects.toThrow('has tables or views');
  await odps.ask('create schema if not exists sales');
  await odps.ask('create schema empty');
  expect((await rowsOf('show schemas')).map(([name]) => name)).toEqual(['public', 'empty', 'sales']);
  await odps.ask('drop schema empty');
  await expect(odps.ask('drop schema empty')).rejects.toThrow('there is no schema empty');
});

test('a right on a schema holds for its tables, and one on a table for no schema of that name', async () => {
  const ask = async (resource: string, sql: string) => {
    const session = await odps.engine.open({ name: 'ann', capabilities: [{ resource: `odps://test/${resource}`, operations: ['read'] }] });
    return askIn(session, sql)
      .then(
        ({ rows }) => rows.length,
        ({ code }) => code,
      )
      .finally(() => session.close());
  };
  expect(await ask('schemas/sales', 'from sales.orders')).toBe(1);
  expect(await ask('tables/sales.orders', 'from sales.orders')).toBe(1);
  for (const [resource, sql] of [
    ['schemas/sales', 'from public.orders'],
    ['schemas/sales', 'from sales.both'],
    ['schemas/sales', 'drop schema sales'],
    ['tables/sales', 'from sales.orders'],
    ['tables/orders', 'from sales.orders'],
    // A table that doesn't exist is refused alike.
    ...['from', 'describe', 'show create table', 'show partitions'].map((verb) => ['tables/orders', `${verb} sales.bonuses`]),
  ])
    expect([sql, await ask(resource!, sql!)]).toEqual([sql, 'PermissionDenied']);
  expect(await ask('schemas/sales', 'from sales.bonuses')).toBe('UnknownTable');
  expect(await ask('schemas/sales', 'from salse.orders')).toBe('UnknownTable');
});
