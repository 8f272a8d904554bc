import pg from 'pg';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { seededRandom } from '../../../../helpers/seeded-random.ts';
import { firstDifference, type Servers, startServers } from './compare.ts';
import { openDriver } from './drivers.ts';
import { changeSteps } from './random-changes.ts';

let servers: Servers;
beforeAll(async () => {
  servers = await startServers();
});
afterAll(() => servers?.stop());

async function connect(url = servers.feitianUrl): Promise<pg.Client> {
  const client = new pg.Client({ connectionString: url, options: '-c timezone=UTC' });
  await client.connect();
  onTestFinished(() => client.end());
  return client;
}

test('random changes have the outcomes of a real Postgres', { timeout: 300_000 }, async () => {
  const driver = await openDriver('pg');
  onTestFinished(() => driver.close());
  expect(await firstDifference(servers, driver, changeSteps(seededRandom(1), 'random', 80))).toBeUndefined();
});

const TABLES = 'select table_name::text from postgres.information_schema.tables where table_schema = current_schema() order by 1';

/** One statement a line. Those with `!` fail. */
test.for(
  Object.entries({
    'cascades and renames': `create table t (a int)
      create view v as select * from t
      create view w as select * from v
      create view other as select 1 as a
      alter view other rename to renamed
      alter table t rename to backup
      create table t (a int)
      drop table t cascade
      ${TABLES}
      ! drop table backup, missing cascade
      ! drop table v
      drop table backup cascade
      ${TABLES}
      ! create table missing.t (a int)
      ! create schema public`,
    'defaults and keys': String.raw`create table t (id int primary key default -1, s text default 'it''s' not null, n numeric(4, 2) default 1.5, l int[] default '{1,2}', b bytea default '\x6869', z int default null, unique (s, id))
      insert into t default values returning *
      insert into t values (1, default, default, default, default, 1), (2, 'x', 2, '{3}', '\x00', default) returning *
      ! insert into t (id) values (null)
      update t set s = default where id = 2 returning t.id, upper(s)
      alter table t add at date not null default '2026-01-01', drop z, alter s drop not null
      ! alter table t add fine int, add s text
      ! alter table t add needed int not null
      ! alter table t alter missing type text
      alter table t alter n type float
      delete from t where id = 1 returning *
      delete from t where false returning id
      ! delete from t returning s::int
      select * from t order by id
      select column_name::text, is_nullable::text, data_type::text from information_schema.columns where table_schema = current_schema() order by ordinal_position`,
    'merges of duplicates': `create table t (id int, s text)
      merge into t using (values (1, 'a'), (1, 'b')) as x(id, s) on t.id = x.id when not matched then insert values (id, s)
      ! merge into t using (values (1), (1)) x(id) on t.id = x.id when matched then delete
      update t set s = 'c' from (values (1), (1)) x(id) where t.id = x.id
      select * from t`,
    'temporary tables': `create table t as select 1 as a
      create view v as select * from t
      create temp table t as select a + 1 as a from t
      select * from t, v
      with t as (select 5 as a) select * from t
      begin
      insert into t values (3)
      savepoint s
      drop table t
      select * from t
      rollback to s
      commit
      select * from t order by a
      select relpersistence::text from pg_class where relname = 't' and pg_table_is_visible(oid)
      discard temp
      select * from t`,
    'names with capitals': `create table "MyTable" ("Id" int)
      create view "MyView" as select * from "MyTable"
      create table Plain (a int)
      alter table plain rename to "Other"
      ${TABLES}
      select attname::text from pg_attribute where attrelid = '"MyTable"'::regclass and attnum > 0
      create schema "Sales"
      create table staged (a int not null default 7, j jsonb)
      alter table staged set schema "Sales"
      create table alike (like "Sales".staged including all)
      create table bare (like "Sales".staged)
      insert into alike (j) values ('{"k": 1}') returning a, j ->> 'k'
      !insert into bare (j) values ('1')
      drop table "Sales".staged, alike, bare
      create table "Sales"."Orders" (a int)
      select tablename::text from pg_tables where schemaname = 'Sales'`,
    functions: `select initcap('hi THOMAS o''neil a1b-c_d'), initcap(''), initcap(null::text)
      select to_char(t, 'YYYY-MM-DD"T"HH24:MI:SS.MS US yy Q D ID IW IYYY DDD hh12 AM pm % Month MON day Dy FMDay FMDD FMMonth FMMI') from (select timestamp '1999-12-25 00:00:00.0123' + i * interval '7777 minutes' as t from generate_series(0, 400) r(i)) x order by t
      select to_char(to_date('5 mar 2026', 'DD Mon YYYY'), 'YYYYMMDD'), to_char(null::date, 'YYYY'), to_date('202603', 'YYYYMM'), to_timestamp('2026-01-02 12:04:05.5 AM', 'YYYY-MM-DD HH:MI:SS.US AM'), to_timestamp(5)
      select to_char(d, 'YYYY'), count(*), to_char(max(d), 'MM') from (values (date '2026-01-01')) v(d) group by to_char(d, 'YYYY')`,
  }),
)('Postgres agrees about %s', { timeout: 120_000 }, async ([name, script]) => {
  const clients = [await connect(servers.postgresUrl), await connect()];
  for (const line of [`create schema "${name}"`, `set search_path = "${name}"`, ...script.split(/\n */)]) {
    const [expected, actual] = await Promise.all(
      clients.map((client) => client.query({ text: line.replace(/^!/, ''), rowMode: 'array' }).catch((error) => error)),
    );
    expect(expected instanceof Error, `${line}: ${expected}`).toBe(line.startsWith('!'));
    expect.soft(actual.rows ?? actual.code, `${line}: ${actual.message}`).toEqual(expected.rows ?? expected.code);
  }
});

test('a prepared statement follows the search path and the defaults', async () => {
  const client = await connect();
  const insert = { name: 'insert', text: 'insert into t values ($1, default) returning b', values: [1] };
  await client.query(
    'create schema p1; create schema p2; create table p1.t (a int, b int default 1); create table p2.t (a int, b int default 2)',
  );
  for (const [sql, b] of [
    ['set search_path = p1', 1],
    ['set search_path = p2', 2],
    ['alter table t alter b set default 3', 3],
  ] as const) {
    await client.query(sql);
    expect((await client.query(insert)).rows).toEqual([{ b }]);
  }
  await client.query('merge into t using (select $1::int as a) s on t.a = s.a and b = $2 when matched then update set b = $3', [1, 2, 5]);
  expect((await client.query('select b from t order by b')).rows).toEqual([{ b: 3 }, { b: 5 }]);
});

test('a temporary table is private, and its files go with the session', async () => {
  const files = async () => (await servers.odps.pangu.glob('/.odps/tables/**')).length;
  const [own, other, before] = [await connect(), await connect(), await files()];
  await own.query('create temp table secret as select 1 as a');
  await expect(own.query('create view leak as from secret')).rejects.toThrow('only a temporary view');
  for (const name of ['secret', 'temp.secret']) await expect(other.query(`from ${name}`)).rejects.toMatchObject({ code: '42P01' });
  expect(await files()).toBe(before + 1);
  await own.end();
  await expect.poll(files).toBe(before);
});

test.for(['alter a type bigint', 'add b int not null default 1'])('no concurrent insert loses a value to: %s', async (alteration) => {
  const [first, second] = [await connect(), await connect()];
  const statements = ['insert into raced (a) values (2)', `alter table raced ${alteration}`];
  for (const [slow, fast] of [statements, statements.toReversed()]) {
    await first.query('create or replace table raced as select 1 as a');
    await first.query(`begin; ${slow}`);
    await second.query(fast!);
    await expect(first.query('commit')).rejects.toMatchObject({ code: '40001' });
  }
});

test.for(["(from read_text('x'))", '(select 1)', 'unnest([1, 2])', '1.5', 'a', 'count(*)'])(
  '%s is no default of an integer',
  async (value) => {
    await expect((await connect()).query(`create table refused (a int default ${value})`)).rejects.toMatchObject({
      code: expect.stringMatching(/^(42|22)/),
    });
  },
);

test.for([
  "merge into prices using 'pangu://test/prices.csv' f on prices.id = f.id when matched then update set amount = f.amount",
  "update prices set amount = f.amount from 'pangu://test/prices.csv' f where prices.id = f.id",
])('a regional number is not misread: %s', async (sql) => {
  const client = await connect();
  await servers.odps.pangu.writeFile('/prices.csv', 'id;amount\n1;1.000\n2;1.234,50\n');
  await client.query('create or replace table prices as select 1 as id, 0 as amount');
  await client.query(sql);
  expect((await client.query('select amount from prices')).rows).toEqual([{ amount: 1000 }]);
  await expect(client.query(sql.replace('f.amount', 'trim(f.amount)'))).rejects.toThrow('regional numbers');
});
