/**
 * Fences the old database when OTS switches to another: Postgres itself rejects new tables there, so it does not matter how late a frontend (OTS
 * server) notices the switch. The fence is a trigger that raises `cannot_connect_now`, so that clients retry.
 */
import { eq, sql } from 'drizzle-orm';
import { type Database, inTransaction, type Queryable, rows } from '../../base/database.ts';
import { quantity } from '../../base/units.ts';
import { OtsError } from '../contract.ts';
import type { Store } from '../store/open-store.ts';
import { listOpenTasks } from '../store/tasks.ts';
import { limits, tables } from '../tables.ts';

const MOVED = 'The tables are moving to another database. Try again. If this lasts, see: feitian ots use';

export async function isFenced(db: Queryable): Promise<boolean> {
  return (await rows(db, sql`select from pg_trigger where tgrelid = 'ots.tables'::regclass and tgname = 'moved'`)).length > 0;
}

export const tableNames = async (db: Queryable): Promise<string[]> =>
  (await db.select({ name: tables.name }).from(tables).orderBy(tables.name)).map(({ name }) => name);

async function assertEmpty(db: Queryable, what: string): Promise<void> {
  const names = await tableNames(db);
  const shown = `${names.slice(0, 5).join(', ')}${names.length > 5 ? ', …' : ''}`;
  if (names.length > 0)
    throw new OtsError(
      'ResourceInUseException',
      `${what} has ${quantity(names.length, 'table')} (${shown}), and a switch moves none. Export each, try the import under another name, and only then delete them, switch, and import them. Streams, times to live and tags are not exported`,
    );
  if ((await listOpenTasks(db)).length > 0)
    throw new OtsError('ResourceInUseException', 'an export is still running; wait until it has ended');
}

/** Installs the fence, if the database has no tables. `what` names the database in messages. Errors: ResourceInUseException. */
export async function fence(db: Database, what: string): Promise<void> {
  // Check without locks first, so that a rejected switch blocks no client.
  await assertEmpty(db, what);
  await inTransaction(db, async (tx) => {
    await tx.execute(sql`create or replace function ots.refuse_moved() returns trigger language plpgsql
                         as $$ begin raise exception 'the tables are in another database' using errcode = 'cannot_connect_now'; end $$`);
    // Creating the trigger waits for tables that are being created, so the next check sees them.
    await tx.execute(sql`create or replace trigger moved before insert on ots.tables execute function ots.refuse_moved()`);
    await assertEmpty(tx, what);
  });
}

export async function unfence(db: Queryable): Promise<void> {
  if (await isFenced(db)) await db.execute(sql`drop trigger if exists moved on ots.tables`);
}

/** Copies the rate limits of access keys to the new database. They belong to no table, so no export or import carries them over. */
export async function copyKeyLimits(from: Queryable, to: Database): Promise<void> {
  const all = await from.select().from(limits).where(eq(limits.kind, 'key'));
  await inTransaction(to, async (tx) => {
    await tx.delete(limits).where(eq(limits.kind, 'key'));
    if (all.length > 0) await tx.insert(limits).values(all);
  });
}

/** Wraps a store so that a fenced one never reports "no such table", because the table may be in the new database. */
export function withFenceCheck(store: Store, onFenced: () => void): Store {
  return {
    ...store,
    async findTable(name) {
      const table = await store.findTable(name);
      if (table || !(await isFenced(store.db))) return table;
      onFenced();
      throw new OtsError('ServiceUnavailable', MOVED);
    },
  };
}
