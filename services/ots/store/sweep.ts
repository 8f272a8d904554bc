/**
 * OTS's garbage collection: idempotency tokens, old tasks and stream records, and the rows of deleted tables and indexes (listed in `leftovers`). A
 * stream has records to collect while its newest sequence number (`last`) is above the last deleted one (`trimmed`). Servers may run this
 * concurrently.
 */
import { and, eq, gt, isNotNull, lt, or, sql } from 'drizzle-orm';
import { type Database, rows } from '../../base/database.ts';
import { RECORDS_KEPT_MS } from '../core/stream-record.ts';
import { leftovers, streams, tasks, usage } from '../tables.ts';
import { TOKENS_TABLE } from './catalogue.ts';
import { hexToBytea } from './columns.ts';
import { expire } from './expire.ts';

const ROWS_MAX = 2_000;
/** Retention of finished exports, imports and restores. As in DynamoDB. */
const TASKS_KEPT_MS = 90 * 86_400_000;

export async function sweep(db: Database, nowMs: number, signal?: AbortSignal): Promise<void> {
  const isRunning = (): boolean => !signal?.aborted;
  while (isRunning() && (await expire(db, TOKENS_TABLE, nowMs, ROWS_MAX)));
  await db.delete(tasks).where(lt(tasks.endedAt, new Date(nowMs - TASKS_KEPT_MS)));
  const oldest = sql`to_timestamp(${(nowMs - RECORDS_KEPT_MS) / 1_000})`;
  const hasWork = or(gt(streams.last, streams.trimmed), isNotNull(streams.endedAt));
  for (const { id } of await db.select({ id: streams.id }).from(streams).where(hasWork)) {
    while (isRunning() && (await trim(db, id, oldest)));
    await db.delete(streams).where(and(eq(streams.id, id), eq(streams.last, streams.trimmed), sql`${streams.endedAt} < ${oldest}`));
  }
  for (const { tableId, indexId } of await db.select().from(leftovers)) {
    for (let after: string | undefined = ''; after !== undefined; after = await purge(db, tableId, indexId, after))
      if (!isRunning()) return;
    for (const table of [usage, leftovers]) await db.delete(table).where(and(eq(table.tableId, tableId), eq(table.indexId, indexId)));
  }
}

/** Removes a batch of stream records older than `oldest`. @returns whether there were any */
async function trim(db: Database, id: number, oldest: ReturnType<typeof sql>): Promise<boolean> {
  const done = await rows(
    db,
    sql`with first as (select sequence, created_at from ots.records
                       where stream_id = ${id} and sequence > (select trimmed from ots.streams where id = ${id}) order by sequence limit ${ROWS_MAX}),
             old as (select max(sequence) as last from first where created_at < ${oldest}),
             gone as (delete from ots.records where stream_id = ${id} and sequence between (select min(sequence) from first) and (select last from old))
        update ots.streams set trimmed = greatest(trimmed, old.last) from old where id = ${id} and old.last is not null returning id`,
  );
  return done.length > 0;
}

/** Removes a batch of items (index 0) or index entries after the key `after`. @returns the last key, or undefined if there were none */
async function purge(db: Database, tableId: number, indexId: number, after: string): Promise<string | undefined> {
  const all =
    indexId === 0 ? sql`ots.items where table_id = ${tableId}` : sql`ots.entries where table_id = ${tableId} and index_id = ${indexId}`;
  const [row] = await rows<{ last: string }>(
    db,
    sql`with next as (select key from (select key from ${all} and key > ${hexToBytea(after)} order by key limit ${ROWS_MAX}) page order by key desc limit 1),
             gone as (delete from ${all} and key > ${hexToBytea(after)} and key <= (select key from next))
        select encode(key, 'hex') as last from next`,
  );
  return row?.last;
}
