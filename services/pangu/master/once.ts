import { sql } from 'drizzle-orm';
import { type Database, inTransaction, type Queryable, rows } from '../../base/database.ts';

/** How long request ids are kept: much longer than a client retries after a lost reply. */
export const REQUEST_KEEP_MS = 10 * 60_000;

/**
 * Makes a request idempotent: runs its transaction unless a request with this id was already executed, as when a client retries after a lost reply.
 * The id is stored in the same transaction, so either both are committed or neither. A second attempt during the first waits at the unique key of the
 * id.
 * @returns the result of `work` if this attempt was committed
 */
export function transactOnce<T>(
  db: Database,
  requestId: string,
  keepMs: number,
  work: (tx: Queryable) => Promise<T>,
): Promise<T | undefined> {
  return inTransaction(db, async (tx) => {
    const first = await rows(
      tx,
      sql`
        insert into pangu.requests (id, keep_until) values (${requestId}, now() + make_interval(secs => ${keepMs / 1000}))
        on conflict (id) do nothing returning id`,
    );
    return first.length > 0 ? work(tx) : undefined;
  });
}
