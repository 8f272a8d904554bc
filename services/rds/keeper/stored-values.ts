/**
 * A key-value table for keepers in the database `postgres`. Its rows are in the WAL, so they reach the standbys, survive an upgrade, and are restored
 * to any point in time. The table is created with the first value.
 */
import type { Sql } from './connect.ts';

type Key = 'system settings' | 'paused subscriptions';

export async function readStoredValue(sql: Sql, key: Key): Promise<string | undefined> {
  if ((await sql`select where to_regclass('feitian_keeper.kept') is not null`).length === 0) return undefined;
  return (await sql`select value from feitian_keeper.kept where key = ${key}`)[0]?.value;
}

export async function writeStoredValue(sql: Sql, key: Key, value: string): Promise<void> {
  await sql.unsafe(
    `create schema if not exists feitian_keeper; create table if not exists feitian_keeper.kept (key text primary key, value text not null)`,
  );
  await sql`insert into feitian_keeper.kept values (${key}, ${value}) on conflict (key) do update set value = excluded.value`;
}

export async function deleteStoredValue(sql: Sql, key: Key): Promise<void> {
  if ((await readStoredValue(sql, key)) !== undefined) await sql`delete from feitian_keeper.kept where key = ${key}`;
}
