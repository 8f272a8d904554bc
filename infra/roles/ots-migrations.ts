/** When OTS keeps its tables in an RDS database, that database gets the cluster's migrations with `ots` in their name, recorded in `ots.migrations`. */
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import postgres from 'postgres';
import { MIGRATION_LOCK, MIGRATIONS_FOLDER } from '../database.ts';

export const isOtsMigration = (file: string): boolean => /^\d+_ots([_-].*)?\.sql$/.test(file);

/**
 * Brings the schema `ots` up to date. Safe to call from several processes at once. @returns false if the schema is missing and `mayCreate` is not set
 */
export async function migrateOts(url: string, { mayCreate }: { mayCreate: boolean }, folder = MIGRATIONS_FOLDER): Promise<boolean> {
  const files = (await readdir(folder)).filter(isOtsMigration).sort();
  const client = postgres(url, { max: 1, prepare: false, onnotice: () => {}, connect_timeout: 5 });
  try {
    return await client.begin(async (sql) => {
      await sql`select pg_advisory_xact_lock(${MIGRATION_LOCK})`;
      const hasMigrationsTable = (await sql`select from pg_tables where schemaname = 'ots' and tablename = 'migrations'`).length > 0;
      if (!hasMigrationsTable && !mayCreate) return false;
      const applied = hasMigrationsTable ? (await sql`select name from ots.migrations`).map(({ name }) => name) : [];
      // Writes nothing if all migrations are applied, so an OTS server can start while the database is read-only.
      for (const file of files.filter((each) => !applied.includes(each))) {
        await sql.unsafe(await readFile(join(folder, file), 'utf8'));
        await sql`create table if not exists ots.migrations (name text primary key)`;
        await sql`insert into ots.migrations values (${file})`;
      }
      return true;
    });
  } finally {
    await client.end({ timeout: 5 });
  }
}
