/**
 * A past file stays while a running reader may have it. Each reader has a time at which it began, and each past file the last time at which a reader
 * could get it (`read_at`): when its removal was seen to be committed, or when a past version with it was opened.
 *
 * An ODPS process reports its oldest statement or transaction. A job has a row in `lineage.runs`. An Iceberg client does not say when it is done, so
 * it gets an hour.
 */
import { sql } from 'drizzle-orm';
import { type Queryable, retryConflicts, rows } from '../../base/database.ts';

/** Whether a statement, a transaction or a job may read the row `f` of `past_files`. ODPS plans a query a little before its job begins. */
export const HAS_RUNNING_READER = sql`(f.read_at is null
  or exists (select from odps.readers where table_id is null and since <= f.read_at and expires_at > now())
  or exists (select from lineage.runs where is_open and reads ? '*' and started_at - interval '1 minute' <= f.read_at)
  or exists (select from lineage.runs where is_open and started_at <= f.read_at and (reads || writes) ?| array(
    select name from odps.tables where id = f.table_id union all select name from odps.former_names where table_id = f.table_id)))`;

export const HAS_READER = sql`(${HAS_RUNNING_READER}
  or exists (select from odps.readers where table_id = f.table_id and since <= f.read_at and expires_at > now()))`;

/** No commit takes an hour, so older removals keep their order. */
export async function noticeRemovals(db: Queryable): Promise<void> {
  await db.execute(sql`update odps.past_files set read_at = least(clock_timestamp(), removed_at + interval '1 hour')
    where ctid in (select ctid from odps.past_files where read_at is null for update skip locked)`);
}

/** Call it before a past version is read. @returns false if one of its files is gone */
export async function holdVersion(db: Queryable, id: string, version: number): Promise<boolean> {
  const held = await retryConflicts(() =>
    rows<{ isReleased: boolean }>(
      db,
      sql`update odps.past_files set read_at = clock_timestamp() where path in (
      select path from odps.past_files where table_id = ${id} and added <= ${version} and removed > ${version}) returning is_released as "isReleased"`,
    ),
  );
  return !held.some(({ isReleased }) => isReleased);
}

/** Renews the lease of a process. @param ageMs of its oldest statement or transaction */
export async function reportReaders(db: Queryable, holder: string, ageMs: number): Promise<void> {
  await db.execute(sql`insert into odps.readers values (${holder}, null, now() - ${ageMs}::float8 * interval '1 ms' - interval '1 second', now() + interval '1 minute')
    on conflict (holder) do update set since = excluded.since, expires_at = excluded.expires_at`);
}

/** The clients of one table and minute share a lease. */
export async function holdForIceberg(db: Queryable, id: string, version: number): Promise<boolean> {
  await db.execute(
    sql`insert into odps.readers values (${id}::text || date_trunc('minute', now()), ${id}, now(), now() + interval '61 minutes') on conflict do nothing`,
  );
  return holdVersion(db, id, version);
}

/** The start of the oldest statement or transaction that began before this time and may still run, in UTC. */
export async function oldestSessionBefore(db: Queryable, time: string): Promise<string | undefined> {
  const [oldest] = await rows<{ since: string }>(
    db,
    sql`select to_char(since at time zone 'UTC', 'YYYY-MM-DD HH24:MI:SS') as since from odps.readers
      where table_id is null and since < ${time}::timestamptz and expires_at > now() order by 1 limit 1`,
  );
  return oldest?.since;
}
