import { sql } from 'drizzle-orm';
import { type Database, inTransaction, type Queryable, rows } from '../../base/database.ts';

/** How long request ids are kept: much longer than a client retries after a lost reply. */
export const REQUEST_KEEP_MS = 10 * 60_000;

/**
 * Makes a request idempotent: runs `work` unless a request with this id was already executed. The id is stored in the same transaction, and a
 * concurrent retry waits on the id's unique key. @returns the result of `work`, or undefined for a repeated request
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
