import postgres from 'postgres';
import { TABLE_FORMAT } from '../services/base/deletion-vectors.ts';
import { applyMigrations, migratedTo, prepareMigrations, readMigrations } from './schema-migrations.ts';

export { openDatabase } from '../services/base/database.ts';

export { MIGRATIONS_FOLDER } from './schema-migrations.ts';

/** Id of the advisory lock for migrations. An arbitrary number, but the same in every version. */
export const MIGRATION_LOCK = 7_203_681;

/** Applies new migrations. Several processes can call this at once: one migrates, the others wait. */
export async function migrateDatabase(url: string): Promise<void> {
  const client = postgres(url, { max: 1, max_lifetime: null, prepare: false, onnotice: () => {}, connect_timeout: 10 });
  try {
    // Takes a transaction-level lock, because behind a pooler a session-level lock would stay with the pooler's connection.
    await client.begin('isolation level read committed', async (sql) => {
      await sql`set local idle_in_transaction_session_timeout = 0`;
      await sql`select pg_advisory_xact_lock(${MIGRATION_LOCK})`;
      await prepareMigrations(sql);
      await applyMigrations(sql, readMigrations().split((await migratedTo(sql)) ?? 0).after);
      await sql`select odps.refuse_formats_above(${TABLE_FORMAT})`;
    });
  } finally {
    await client.end({ timeout: 5 });
  }
}
