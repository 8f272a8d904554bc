/** Stores DynamoDB streams: the change records of a table, in commit order. Records up to `trimmed` have expired and were removed. */
import { and, eq, isNull, sql } from 'drizzle-orm';
import { type Queryable, rows } from '../../base/database.ts';
import type { StreamRecord } from '../core/stream-record.ts';
import type { Table } from '../core/table.ts';
import { streams } from '../tables.ts';
import { textArray } from './columns.ts';

export type Stream = typeof streams.$inferSelect;

/** Ends or starts a table's stream to match its changed definition. */
export async function syncStream(tx: Queryable, before: Table | undefined, after: Table | undefined): Promise<void> {
  if (before?.stream?.label === after?.stream?.label) return;
  if (before?.stream)
    await tx
      .update(streams)
      .set({ endedAt: sql`now()` })
      .where(and(eq(streams.tableId, before.id), isNull(streams.endedAt)));
  if (!after?.stream) return;
  const { id, name, partition, sort, stream } = after;
  await tx.insert(streams).values({ tableId: id, tableName: name, keys: JSON.stringify({ partition, sort }), ...stream });
}

/**
 * The stream's row stays locked until the commit, so records become visible in sequence order, and no reader skips any. Sequence numbers follow the
 * clock, in microseconds, so a database restored to an earlier time never reuses one.
 */
export async function appendRecords(tx: Queryable, all: readonly { tableId: number; record: StreamRecord }[]): Promise<void> {
  for (const id of [...new Set(all.map(({ tableId }) => tableId))].sort((a, b) => a - b)) {
    const records = all.filter(({ tableId }) => tableId === id).map(({ record }) => JSON.stringify(record));
    await tx.execute(
      sql`with stream as (update ots.streams set last = greatest(last, (extract(epoch from clock_timestamp()) * 1e6)::bigint) + ${records.length}
                          where table_id = ${id} and ended_at is null returning id, last)
          insert into ots.records (stream_id, sequence, record)
          select id, last - ${records.length} + number, record from stream, unnest(${textArray(records)}) with ordinality as u(record, number)`,
    );
  }
}

/** Whether a reader can resume after this sequence number: it belongs to a stored record, or to the last trimmed one. */
export async function canResumeAfter(db: Queryable, streamId: number, sequence: number): Promise<boolean> {
  const found = await rows(
    db,
    sql`select 1 from ots.streams where id = ${streamId}
        and (trimmed = ${sequence} or exists (select from ots.records where stream_id = ${streamId} and sequence = ${sequence}))`,
  );
  return found.length > 0;
}

/** The position from which a reader gets this record next; undefined if there is no such record. */
export async function positionBefore(db: Queryable, streamId: number, sequence: number): Promise<number | undefined> {
  const [found] = await rows<{ position: number }>(
    db,
    sql`select coalesce((select max(sequence) from ots.records where stream_id = ${streamId} and sequence < ${sequence}), trimmed) as position
        from ots.streams where id = ${streamId} and exists (select from ots.records where stream_id = ${streamId} and sequence = ${sequence})`,
  );
  return found?.position;
}

export interface StoredRecord {
  readonly sequence: number;
  readonly atMs: number;
  readonly record: StreamRecord;
}

/** The size limit of one page of records, as in DynamoDB. */
const BYTES_MAX = 2 ** 20;

export async function readRecords(db: Queryable, streamId: number, after: number, limit: number): Promise<StoredRecord[]> {
  const found = await rows<{ sequence: number; atMs: number; record: string }>(
    db,
    sql`select sequence, (extract(epoch from created_at) * 1000)::bigint as "atMs", record
        from (select *, sum(octet_length(record)) over (order by sequence) - octet_length(record) as before
              from ots.records where stream_id = ${streamId} and sequence > ${after} order by sequence limit ${limit}) page
        where before < ${BYTES_MAX} order by sequence`,
  );
  return found.map((row) => ({ ...row, record: JSON.parse(row.record) }));
}
