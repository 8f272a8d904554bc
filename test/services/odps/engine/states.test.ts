import { sql } from 'drizzle-orm';
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import { rows } from '../../../../services/base/database.ts';
import { holdForIceberg, noticeRemovals, reportReaders } from '../../../../services/odps/store/readers.ts';
import { releaseOldFiles } from '../../../../services/odps/store/release-files.ts';
import { removeLeftovers } from '../../../../services/odps/store/remove-leftovers.ts';
import { TABLES_DIRECTORY } from '../../../../services/odps/store/store-files.ts';
import { eventually } from '../../../helpers/eventually.ts';
import { askIn, type EngineUnderTest, ROOT, startEngine } from './engine-under-test.ts';

let odps: EngineUnderTest;
beforeAll(async () => {
  odps = await startEngine();
});
beforeEach(async () => {
  await odps.ask('drop table if exists t');
  await odps.ask('create table t as select 1 as x');
  await odps.ask('insert into t values (2)');
  await odps.ask('insert into t values (3)');
});
afterAll(() => odps?.stop());

const DAY_MS = 24 * 3_600_000;
/** As if the last change had come so much earlier. */
async function age(hours: number): Promise<void> {
  await odps.db.execute(sql`update odps.table_states set at = at - make_interval(hours => ${hours})`);
  await odps.db.execute(sql`update odps.past_files set removed_at = removed_at - make_interval(hours => ${hours})`);
}

test('a query can read the states before the present one', async () => {
  const [state] = await rows<{ at: string }>(odps.db, sql`select at::text from odps.table_states where version = 2`);
  expect((await odps.ask('from t at (version => 1)')).rows).toEqual([[1]]);
  expect((await odps.ask('select sum(t.x)::int, max(old.x) from t, t as old at (version => 1 + 1)')).rows).toEqual([[12, 2]]);
  expect((await odps.ask(`select x from t at (timestamp => '${state!.at}') order by x`)).rows).toEqual([[1], [2]]);
  expect((await odps.ask('select count(*) from t at (timestamp => now())')).rows).toEqual([[3n]]);
});

test('a state that is not there is an error, which names those that are', async () => {
  const failure = (query: string) => odps.ask(query).catch((error) => error.message);
  expect(await failure('from t at (version => 9)')).toMatch(/the table t has no version 9: it has the versions 1 \(20.*Z\) to 3 \(20/);
  expect(await failure("from t at (timestamp => '2020-01-01 00:00:00Z')")).toContain('has no state at 2020-01-01T00:00:00.000Z: it has');
  expect(await failure('from t at (version => null)')).toContain('is null');
  expect(await failure('from nothing at (version => 1)')).toContain('there is no table nothing');
  expect(await failure("from 'pangu://test/x.csv' at (version => 1)")).toContain('only tables have versions');
});

test('a statement that was prepared before a change sees the change', async () => {
  const session = await odps.engine.open(ROOT);
  const prepared = await session.prepare('select sum(x)::int from t');
  await odps.ask('insert into t values (10)');
  const rows: unknown[][] = [];
  for await (const portion of (await prepared.run([], new AbortController().signal)).rows) rows.push(...portion);
  expect(rows).toEqual([[16]]);
  await session.close();
});

test('a state can be read for a day after the next one', async () => {
  await age(23);
  expect((await odps.ask('from t at (version => 1)')).rows).toEqual([[1]]);
  await age(2);
  await expect(odps.ask('from t at (version => 1)')).rejects.toThrow('has no version 1: it has the versions 3 (');
  expect((await odps.ask('select count(*) from t')).rows).toEqual([[3n]]);
});

test('the files of a dropped table stay for a day, however old they are', async () => {
  const [table] = await rows<{ id: string }>(odps.db, sql`select id from odps.tables where name = 't'`);
  const files = () => odps.pangu.glob(`${TABLES_DIRECTORY}/${table!.id}/**`);
  for (const { path } of await files()) await odps.pangu.utimes(path, { modifiedAtMs: Date.now() - 2 * DAY_MS });
  await odps.ask('drop table t');
  await removeLeftovers(odps.db, odps.pangu, Date.now());
  expect(await files()).toHaveLength(3);
  await age(26);
  await removeLeftovers(odps.db, odps.pangu, Date.now() + 2 * DAY_MS);
  expect(await odps.pangu.glob(`${TABLES_DIRECTORY}/*`, { directories: true })).toEqual([]);
});

test('a table of the version before states opens whole, and that version can go on with it', async () => {
  const [{ path, bytes }] = (await rows<{ path: string; bytes: number }>(
    odps.db,
    sql`select path, bytes from odps.table_files order by added limit 1`,
  )) as [{ path: string; bytes: number }];
  const old = `${TABLES_DIRECTORY}/table-0123456789abcdef.parquet`;
  await odps.pangu.writeFile(old, await odps.pangu.readFile(path));
  await odps.db.execute(
    sql`insert into odps.tables (name, owner, columns) values ('kept', 'user/ann', '[{"name": "x", "type": "INTEGER"}]')`,
  );
  await odps.db.execute(sql`insert into odps.table_files (path, "table", bytes, rows) values (${old}, 'kept', ${bytes}, 1)`);
  await odps.ask('insert into kept select 5');
  expect((await odps.ask('from kept')).rows).toEqual([[1], [5]]);
  expect((await odps.ask('from kept at (version => 1)')).rows).toEqual([[1]]);
  await odps.ask('drop table kept');
});

test('a past file stays while an earlier transaction or an Iceberg client may read it', async () => {
  await odps.ask('create table leased as select 1 as n');
  const [session, { id }] = [await odps.engine.open(ROOT), (await odps.store.read(['leased']))[0]!];
  const transaction = await session.begin('repeatable read');
  await odps.ask('truncate leased');
  await noticeRemovals(odps.db);
  const filesLeft = async (): Promise<number> => {
    await reportReaders(odps.db, 'process', odps.engine.busyMs());
    await releaseOldFiles(odps.db, odps.pangu, Date.now() + DAY_MS);
    return (await odps.pangu.glob(`/.odps/tables/${id}/*`)).length;
  };
  // A report has a margin of one second.
  await eventually(() => expect(odps.engine.busyMs()).toBeGreaterThan(2_500));
  expect([await filesLeft(), (await askIn(session, 'from leased')).rows]).toEqual([1, [[1]]]);
  await transaction.commit();
  await session.close();
  await holdForIceberg(odps.db, id, 1);
  await odps.db.execute(sql`delete from odps.readers where table_id is null`);
  await releaseOldFiles(odps.db, odps.pangu, Date.now() + DAY_MS);
  expect(await filesLeft()).toBe(1);
  await odps.db.execute(sql`update odps.readers set expires_at = now()`);
  await eventually(async () => expect(await filesLeft()).toBe(0));
  await expect(odps.ask('from leased at (version => 1)')).rejects.toMatchObject({ code: 'UnknownState' });
});
