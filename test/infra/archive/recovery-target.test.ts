import postgres from 'postgres';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { restoreToPointInTime } from '../../../infra/backup/archive/restore.ts';
import { seededRandom } from '../../helpers/seeded-random.ts';
import { ArchivedDatabase } from './archived-database.ts';

let database: ArchivedDatabase;
beforeEach(async () => {
  database = await ArchivedDatabase.open();
});
afterEach(() => database.remove());

async function inOrders(text: string): Promise<unknown[]> {
  const sql = postgres(database.url, { database: 'orders', max: 1, onnotice: () => {} });
  return [...(await sql.unsafe(text).finally(() => sql.end()))];
}

async function backUp(): Promise<number> {
  await database.startArchiver();
  await database.until(({ moments = [] }) => moments.length > 0);
  return database.status.moments![0]!.fromMs;
}

async function restore(targetTime: number): Promise<void> {
  await database.stopAll();
  await restoreToPointInTime({ clusterDir: database.clusterDir, store: database.store, targetTime });
  await database.startServer({});
}

test('a database that was dropped after the time is whole, with or without a commit since the base backup', async () => {
  await database.sql`create database orders`;
  await inOrders('create table items as select 42 as n');
  const backedUp = await backUp();
  await database.until(() => Date.now() > backedUp);
  const committed = await database.write('before');
  await database.sql`drop database orders`;
  await database.archivedTo(await database.write('after'));
  for (const [targetTime, notes] of [
    [committed, ['before']],
    [backedUp, []],
  ] as const) {
    await restore(targetTime);
    expect([await inOrders('select n from items'), await database.notes()]).toEqual([[{ n: 42 }], notes]);
  }
});

test('a restore has exactly the commits before its time, whatever records stand between them', async () => {
  const random = seededRandom(7);
  await backUp();
  const moments: number[] = [];
  for (let i = 0; i < 150; i++) {
    // Records that span pages and segments, and commits with long lists of subtransactions.
    await database.sql`select pg_logical_emit_message(false, 'filler', repeat('x', ${random.int(i % 10 === 0 ? 4_000_000 : 9_000)}))`;
    if (i % 25 === 0)
      await database.sql.unsafe(`do $$ begin for i in 1..3000 loop
        begin perform pg_logical_emit_message(true, 'sub', ''); exception when others then end; end loop; end $$`);
    if (i === 120) await database.sql`select pg_switch_wal()`;
    moments.push(await database.write(String(i)));
  }
  await database.archivedTo(moments.at(-1)!);
  for (const count of [1 + random.int(100), 125 + random.int(25)]) {
    await restore(moments[count - 1]!);
    expect(await database.notes()).toHaveLength(count);
  }
});

test('indexes that another version of ICU has sorted are rebuilt', async () => {
  await database.sql.unsafe(`create table names (name text collate "de-x-icu" primary key); create index plain on notes (id);
    update pg_collation set collversion = '1.0' where collname like 'de-%'`);
  const files = async () =>
    (await database.sql`select pg_relation_filenode('names_pkey') as names, pg_relation_filenode('plain') as plain`)[0]!;
  const before = await files();
  await backUp();
  const targetTime = await database.write('first');
  await database.archivedTo(targetTime);
  await restore(targetTime);
  const after = await files();
  expect([after.names === before.names, after.plain === before.plain]).toEqual([false, true]);
  expect(await database.sql`select from pg_collation where collversion <> pg_collation_actual_version(oid)`).toHaveLength(0);
});
