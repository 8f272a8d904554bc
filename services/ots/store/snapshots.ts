/**
 * Shares one Postgres snapshot between the steps of a table export, which may run on any frontend (OTS server). One frontend exports the snapshot
 * from an idle transaction, and each step imports it. If that frontend or Postgres stops, the snapshot is lost.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { sql } from 'drizzle-orm';
import { assertInvariant } from '../../base/assert.ts';
import { type Database, type Queryable, rows, sqlState } from '../../base/database.ts';
import type { Snapshot } from '../core/copies/export.ts';

/** Each snapshot holds one of the frontend's 16 connections. */
export const SNAPSHOTS_MAX = 4;
const POLL_MS = 500;
/** SQLSTATEs for importing a snapshot that no transaction holds. They vary by Postgres version. */
const LOST_SQLSTATES = ['22023', '42704', '55000'];
const REPEATABLE_READ = sql`set transaction isolation level repeatable read, read only`;

const heldCounts = new WeakMap<Database, number>();

export class SnapshotLost extends Error {
  override readonly name = 'SnapshotLost';
}

export interface SnapshotHooks<T> {
  /** Stores the snapshot where steps can find it. `tx` reads from the snapshot. If this throws, the snapshot is released. */
  begin(snapshot: Snapshot, tx: Queryable): Promise<T>;
  /** Polled; the snapshot is released once this returns false. */
  isNeeded(snapshot: Snapshot): Promise<boolean>;
  /** The snapshot was lost while it was needed. */
  onLost(error: unknown): void;
}

/** Takes a snapshot, and holds it in the background. @returns the result of `begin`; undefined if this frontend holds too many */
export function holdSnapshot<T>(db: Database, { begin, isNeeded, onLost }: SnapshotHooks<T>): Promise<T | undefined> {
  const count = (more: number): void => void heldCounts.set(db, (heldCounts.get(db) ?? 0) + more);
  if ((heldCounts.get(db) ?? 0) >= SNAPSHOTS_MAX) return Promise.resolve(undefined);
  count(1);
  return new Promise((resolve, reject) => {
    let onError = reject;
    db.transaction(async (tx) => {
      await tx.execute(REPEATABLE_READ);
      // This transaction locks no item, so it can have a longer timeout than others, in case the frontend is only slow.
      await tx.execute(sql`set local idle_in_transaction_session_timeout = '60s'`);
      const [found] = await rows<Snapshot>(
        tx,
        sql`select pg_export_snapshot() as id, pg_current_snapshot()::text as sees,
                   (extract(epoch from clock_timestamp()) * 1000)::bigint as "atMs"`,
      );
      const snapshot = { ...found! };
      resolve(await begin(snapshot, tx));
      onError = onLost;
      do {
        await delay(POLL_MS, undefined, { ref: false });
        await tx.execute(sql`select 1`);
      } while (await isNeeded(snapshot));
    })
      .catch((error) => onError(error))
      .finally(() => count(-1));
  });
}

/** Runs `read` in a transaction that imports the snapshot. `sees` (the visible transactions) detects a reused id. Errors: SnapshotLost. */
export function inSnapshot<T>(db: Database, { id, sees }: Snapshot, read: (tx: Queryable) => Promise<T>): Promise<T> {
  assertInvariant(/^[\w-]+$/.test(id), 'the id of a snapshot needs no escapes');
  return db.transaction(async (tx) => {
    await tx.execute(REPEATABLE_READ);
    // This statement cannot have parameters.
    await tx.execute(sql.raw(`set transaction snapshot '${id}'`)).catch((cause) => {
      throw LOST_SQLSTATES.includes(sqlState(cause) ?? '') ? new SnapshotLost('nobody holds it', { cause }) : cause;
    });
    const [now] = await rows<{ sees: string }>(tx, sql`select pg_current_snapshot()::text as sees`);
    if (now!.sees !== sees) throw new SnapshotLost('its id names another one');
    return read(tx);
  });
}
