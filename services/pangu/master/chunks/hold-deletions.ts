/**
 * A *hold* suspends the deletion of chunk files during a backup, which must still be able to read every chunk that its copy of the database names.
 * A row in `settings` has the holds and their expiry times. Masters take a shared advisory lock while they delete chunk files, and check for holds
 * first. A new hold is written, and then waits once for the exclusive lock: deletions that started before have ended by then, and later ones see the
 * hold.
 */
import { sql } from 'drizzle-orm';
import { type Database, type Queryable, rows } from '../../../base/database.ts';
import type { DeletionHold } from '../../backup-contract.ts';

const HOLDS = 'deletion-holds';
/** Key of the advisory lock: an arbitrary number, the same in every master of every version. */
const DELETION_LOCK = 7_203_684;
const NOW_MS = sql`(extract(epoch from clock_timestamp()) * 1000)::bigint`;

/** Sets or renews a hold; `forMs` 0 ends it. @returns all holds */
export async function holdDeletions(db: Database, holder: string, forMs: number): Promise<DeletionHold[]> {
  await db.execute(sql`
    insert into pangu.settings (name, value) values (${HOLDS}, jsonb_build_object(${holder}::text, ${NOW_MS} + ${forMs}::bigint)::text)
    on conflict (name) do update set value = (
      select coalesce(jsonb_object_agg(key, value), '{}')::text from jsonb_each(settings.value::jsonb || excluded.value::jsonb)
      where value::bigint > ${NOW_MS}
    )`);
  if (forMs > 0) await db.execute(sql`select pg_advisory_xact_lock(${DELETION_LOCK})`);
  return deletionHolds(db);
}

export function deletionHolds(db: Queryable): Promise<DeletionHold[]> {
  return rows<DeletionHold>(
    db,
    sql`
      select key as holder, hold.value::bigint as "untilMs" from pangu.settings s cross join jsonb_each(s.value::jsonb) hold
      where s.name = ${HOLDS} and hold.value::bigint > ${NOW_MS} order by key`,
  );
}

/** Runs `work`, which deletes chunk files. Returns undefined instead if there is a hold. */
export function unlessDeletionsHeld<T>(db: Database, work: () => Promise<T>): Promise<T | undefined> {
  return db.transaction(async (tx) => {
    await tx.execute(sql`select pg_advisory_xact_lock_shared(${DELETION_LOCK})`);
    return (await deletionHolds(tx)).length > 0 ? undefined : work();
  });
}
