import { fileURLToPath } from 'node:url';
import { drizzle } from 'drizzle-orm/postgres-js';
import { migrate } from 'drizzle-orm/postgres-js/migrator';
import postgres from 'postgres';

export { openDatabase } from '../services/base/database.ts';

export const MIGRATIONS_FOLDER: string = fileURLToPath(new URL('./migrations', import.meta.url));
/** The schema in which drizzle-orm records applied migrations. */
export const MIGRATIONS_SCHEMA = 'feitian';

/** Id of the advisory lock for migrations. An arbitrary number, but the same in every version. */
export const MIGRATION_LOCK = 7_203_681;

/** Applies new migrations. Several processes can call this at once: one migrates, the others wait. */
export async function migrateDatabase(url: string): Promise<void> {
  const [lockClient, client] = [1, 2].map(() =>
    postgres(url, { max: 1, max_lifetime: null, prepare: false, onnotice: () => {}, connect_timeout: 10 }),
  ) as [postgres.Sql, postgres.Sql];
  try {
    // Takes a transaction-level lock, because behind a pooler a session-level lock would stay with the pooler's connection.
    await lockClient.begin(async (sql) => {
      await sql`set local idle_in_transaction_session_timeout = 0`;
      await sql`select pg_advisory_xact_lock(${MIGRATION_LOCK})`;
      await migrate(drizzle({ client }), { migrationsFolder: MIGRATIONS_FOLDER, migrationsSchema: MIGRATIONS_SCHEMA });
    });
  } finally {
    await Promise.all([lockClient, client].map((each) => each.end({ timeout: 5 })));
  }
}
