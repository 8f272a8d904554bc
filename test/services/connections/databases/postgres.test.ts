import { describe, expect, test } from 'vitest';
import { eventually } from '../../../helpers/eventually.ts';
import { withPooler } from '../../../helpers/pooler.ts';
import { withPostgres } from '../../../helpers/postgres.ts';
import { lacks } from '../../../helpers/requirements.ts';
import { exportTests } from './exports.suite.ts';
import { Harness } from './harness.ts';
import { mirrorTests } from './mirror.suite.ts';
import { sessionTests } from './sessions.suite.ts';
import { sinceTests } from './since.suite.ts';
import { sourceTests } from './sources.suite.ts';
import { typeTests } from './types.suite.ts';

const h = new Harness('postgres');

describe('types', () => typeTests(h));
describe('sessions', () => sessionTests(h));
describe('sources', () => sourceTests(h));
describe('since', () => sinceTests(h));
describe('exports', () => exportTests(h));
describe('mirrors', () => mirrorTests(h));

describe('only in Postgres', () => {
  const waiting = (): Promise<void> =>
    eventually(async () => expect(await h.query('select from pg_locks where not granted')).toHaveLength(1));

  async function partitionedTable(): Promise<string> {
    const table = h.newName();
    await h.query(`create table ${table} (id int) partition by range (id);
      create table ${table}_a partition of ${table} for values from (0) to (1000);
      create table ${table}_b partition of ${table} for values from (1000) to (9000)`);
    return table;
  }

  test.each([
    ['plain', () => h.table('id int')],
    ['partitioned', partitionedTable],
  ])('the parts of a %s table have each row of the snapshot once', async (_, create) => {
    const table = await create();
    await h.query(`insert into ${table} select generate_series(1, 5000)`);
    const sessions = [await h.session(), await h.session(), await h.session()];
    expect(await sessions[0]!.divisibleBytes({ table })).toBeGreaterThan(100_000);
    const snapshot = await sessions[0]!.begin({ table }, undefined);
    await h.query(`update ${table} set id = id + 2000`);
    for (const session of sessions.slice(1)) await session.join(snapshot);
    const ids: unknown[] = [];
    for (const [index, session] of sessions.entries()) {
      const part = await h.duck(`from ${await h.readPart(session, snapshot, { index, count: 3 })}`);
      await session.close();
      expect(part.length).toBeGreaterThan(1_000);
      ids.push(...part.flat());
    }
    expect(ids.sort()).toEqual(Array.from({ length: 5_000 }, (_, i) => i + 1).sort());
    await expect((await h.session()).join(snapshot)).rejects.toThrow(/^Unavailable: the snapshot has ended/);
  });

  test('views and queries are not divisible', async () => {
    await h.query(`create view whole as table ${await h.table('id int', 'values (1)')}`);
    for (const source of [{ table: 'whole' }, { query: 'table whole' }]) {
      expect(await (await h.session()).divisibleBytes(source)).toBe(0);
      expect(await h.duck(`from ${(await h.read(source)).rows}`)).toEqual([[1]]);
    }
  });

  test.each(['truncate $', 'drop table $; create table $ (id int)', 'drop table $; alter table $_next rename to $'])(
    'a read that waits for a reload sees its rows: %s',
    async (statements) => {
      const table = await h.table('id int', 'values (1)');
      await h.query(`create table ${table}_next (id int)`);
      const loader = await h.client();
      await loader.query(`begin; ${statements}; insert into $ values (2)`.replaceAll('$', table));
      const reading = h.read({ table });
      await waiting();
      await loader.query('commit');
      expect(await h.duck(`from ${(await reading).rows}`)).toEqual([[2]]);
    },
  );

  test('a partition that is attached between two parts fails the read', async () => {
    const [table, late] = [await partitionedTable(), await h.table('id int', 'values (9000)')];
    await h.query(`insert into ${table} values (1)`);
    const [first, second] = [await h.session(), await h.session()];
    const snapshot = await first.begin({ table }, undefined);
    await h.query(`alter table ${table} attach partition ${late} default`);
    await second.join(snapshot);
    await expect(h.readPart(second, snapshot, { index: 1, count: 2 })).rejects.toThrow(/^Unavailable: .*attached/);
  });

  test('a part does not wait forever behind DDL that waits for the first part', async () => {
    const table = await h.table('id int');
    const first = await h.session();
    const snapshot = await first.begin({ table }, undefined);
    const altering = h.server.query(`alter table ${table} add more int`);
    await waiting();
    await expect((await h.session()).join(snapshot)).rejects.toThrow(/^Unavailable: .*lock timeout/);
    await first.close();
    await altering;
  });

  test('close cancels the query of a server that does not check its client', async () => {
    const session = await h.session();
    const snapshot = await session.begin(
      { query: "select set_config('client_connection_check_interval', '0', true), pg_sleep(600)::text" },
      undefined,
    );
    const failed = expect(h.readPart(session, snapshot)).rejects.toThrow(/^Unavailable/);
    await eventually(async () => expect(await h.query("select from pg_stat_activity where wait_event = 'PgSleep'")).toHaveLength(1));
    await session.close();
    expect(await h.backends()).toEqual([]);
    await failed;
  });

  test('a database in another encoding keeps its texts, and refuses others', async () => {
    await h.query("create database western encoding 'WIN1252' template template0");
    const url = h.server.url.replace('/shop', '/western');
    await h.write({ table: 'a' }, "(select 'é€' as v)", url);
    await expect(h.write({ table: 'a' }, "(select '飞' as v)", url)).rejects.toThrow(/^Refused: .*no equivalent/);
    expect(await h.duck(`from ${(await h.read({ query: 'select v, length(v) from a' }, undefined, url)).rows}`)).toEqual([['é€', 2]]);
  });

  test.skipIf(lacks('pgbouncer'))("PgBouncer's errors pass, while a protocol error of Postgres is final", async () => {
    const postgres = await withPostgres();
    const pooler = await withPooler(postgres.url, 'session', 'max_client_conn = 1');
    h.defer(() => pooler.stop().then(() => postgres.stop()));
    await h.session(pooler.urlOf(postgres.url));
    await expect(h.session(pooler.urlOf(postgres.url))).rejects.toThrow(/^Unavailable: .*max_client_conn/);
    await expect(h.read({ query: 'select $1::int as n' })).rejects.toThrow(/^Refused: /);
  });

  test('markers end with their table, also if the new one has rows', async () => {
    const target = { table: h.newName(), append: true } as const;
    await h.write(target, '(select 1 as id)');
    await h.query(`drop table ${target.table}; create table ${target.table} as select 2 as id`);
    expect(await h.write(target, '(select 1 as id)')).toEqual({ rows: 1, notes: [] });
  });
});
