/** Applies Feitian's migrations one by one, so that a dump from an older version can be loaded into that version's tables and then migrated. */

import { fileURLToPath } from 'node:url';
import { type MigrationMeta, readMigrationFiles } from 'drizzle-orm/migrator';
import type postgres from 'postgres';

export const MIGRATIONS_FOLDER: string = fileURLToPath(new URL('./migrations', import.meta.url));
const MIGRATIONS_SCHEMA = 'feitian';

/** The applied migrations. Releases before 0.4 select its `id`, which fails once tables have a newer format (0042_deletion_vectors.sql). */
const APPLIED_TABLE = `"${MIGRATIONS_SCHEMA}"."__drizzle_migrations"`;

/** A connection, or a transaction of one. */
export type Sql = postgres.ISql;

export interface Migrations {
  /** All schemas that contain Feitian's tables. */
  schemas: string[];
  /** The migrations up to the timestamp `migratedTo`, and those after it. */
  split(migratedTo: number): { until: MigrationMeta[]; after: MigrationMeta[] };
  /** Timestamp of the newest migration. Drizzle identifies a migration by its timestamp. */
  newest: number;
}

export function readMigrations(folder: string = MIGRATIONS_FOLDER): Migrations {
  const all = readMigrationFiles({ migrationsFolder: folder });
  const made = all.flatMap(({ sql }) =>
    [...sql.join('\n').matchAll(/\bcreate schema (?:if not exists )?"?(\w+)"?/gi)].map(([, name]) => name!),
  );
  return {
    schemas: [MIGRATIONS_SCHEMA, ...new Set(made)],
    split: (migratedTo) => ({
      until: all.filter(({ folderMillis }) => folderMillis <= migratedTo),
      after: all.filter(({ folderMillis }) => folderMillis > migratedTo),
    }),
    newest: Math.max(0, ...all.map(({ folderMillis }) => folderMillis)),
  };
}

/** Time of the newest applied migration; undefined if there is none. */
export async function migratedTo(sql: Sql): Promise<number | undefined> {
  const [found] = await sql`select to_regclass(${APPLIED_TABLE}) is not null as there`;
  if (!found!.there) return undefined;
  const [newest] = await sql.unsafe(`select max(created_at)::text as at from ${APPLIED_TABLE}`);
  return newest!.at === null ? undefined : Number(newest!.at);
}

export async function prepareMigrations(sql: Sql): Promise<void> {
  await sql.unsafe(`create schema if not exists "${MIGRATIONS_SCHEMA}"`);
  await sql.unsafe(`create table if not exists ${APPLIED_TABLE} (id serial primary key, hash text not null, created_at bigint)`);
}

/** Applies migrations in the order given, within the caller's transaction. */
export async function applyMigrations(sql: Sql, migrations: readonly MigrationMeta[]): Promise<void> {
  for (const { sql: statements, hash, folderMillis } of migrations) {
    for (const statement of statements) await sql.unsafe(statement);
    await sql.unsafe(`insert into ${APPLIED_TABLE} (hash, created_at) values ($1, $2)`, [hash, folderMillis]);
  }
}
