/**
 * Loads a backup's dump into an empty database, in one transaction: either everything is there afterwards, or nothing. The tables are created as they
 * were at the time of the dump. Later migrations then run over the loaded rows, as they would have in the original database.
 *
 * Rows are loaded in any order, and they are not new data. So foreign keys are dropped during the load, and checked when they are restored. Triggers
 * are off, because they would count every file towards its quota again. The owner of the tables may do all this; no superuser is needed.
 */

import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { connectForBackup, prepareTransaction } from '../../services/archive/connect.ts';
import { BackupError, gunzipped, readStored } from '../../services/backup/client.ts';
import type { BackupStore } from '../../services/backup/contract.ts';
import type { DatabaseDump, TableDump } from '../../services/backup/core/manifest.ts';
import { quotedName } from '../../services/base/sql-quote.ts';
import { quantity } from '../../services/base/units.ts';
import { MIGRATION_LOCK } from '../database.ts';
import { ClusterError } from '../errors.ts';
import { applyMigrations, type Migrations, prepareMigrations, readMigrations, type Sql } from '../schema-migrations.ts';
import { columnList, countTable, type DumpProgress, qualifiedName } from './dump-database.ts';
import { countRows, RowCounter } from './table-text.ts';

/** `checkTables`: compare each loaded table with the dump. Errors: BadConfig (Feitian's tables exist, or the dump is of a newer version), Damaged. */
export async function loadDatabase(
  url: string,
  store: BackupStore,
  dump: DatabaseDump,
  options: { migrations?: Migrations; checkTables?: boolean; onTable?: (progress: DumpProgress) => void } = {},
): Promise<void> {
  const migrations = options.migrations ?? readMigrations();
  assertLoadable(dump, migrations);
  const client = connectForBackup(url);
  try {
    await client.begin(async (sql) => {
      await prepareTransaction(sql);
      await sql`select pg_advisory_xact_lock(${MIGRATION_LOCK})`;
      await assertEmpty(sql, migrations.schemas);
      const { until, after } = migrations.split(dump.migratedTo);
      await prepareMigrations(sql);
      await applyMigrations(sql, until);
      await withoutForeignKeysAndTriggers(sql, migrations.schemas, async () => {
        for (const table of dump.tables) {
          await createIfUnknown(sql, table);
          // Migrations may have inserted rows, such as the root directory, that the dump also has.
          await sql.unsafe(`truncate ${qualifiedName(table)}`);
          await loadTable(sql, store, table, qualifiedName(table));
          if (options.checkTables) await checkTable(sql, table);
          options.onTable?.({ table: `${table.schema}.${table.name}`, rows: table.rows });
        }
      });
      await loadSequences(sql, dump.sequences);
      await applyMigrations(sql, after);
      await sql`analyze`;
    });
  } finally {
    await client.end({ timeout: 5 });
  }
}

export function assertLoadable({ migratedTo }: DatabaseDump, { newest }: Migrations = readMigrations()): void {
  if (migratedTo > newest)
    throw new ClusterError('BadConfig', 'the backup comes from a newer version of Feitian; restore it with that version or a later one');
}

export async function loadSequences(sql: Sql, sequences: DatabaseDump['sequences']): Promise<void> {
  for (const { schema, name, value, called } of sequences) {
    await sql.unsafe(`create sequence if not exists ${qualifiedName({ schema, name })}`);
    await sql`select setval(${qualifiedName({ schema, name })}::regclass, ${value}::bigint, ${called})`;
  }
}

/** Reads the table again and compares it with the dump. Errors: Damaged. */
async function checkTable(sql: Sql, table: TableDump): Promise<void> {
  const { rows, fingerprint } = await countTable(sql, table);
  if (rows === table.rows && fingerprint === table.fingerprint) return;
  throw new BackupError(
    'Damaged',
    `${qualifiedName(table)} has ${quantity(rows, 'row')} after loading, but the manifest says ${table.rows}`,
  );
}

/** Loads the rows of a dump into a table with the same columns. Errors: Damaged, after which the transaction must be rolled back. */
export async function loadTable(sql: Sql, store: BackupStore, table: TableDump, target: string): Promise<void> {
  const counter = new RowCounter();
  const text = gunzipped(readStored(store, table.file));
  const into = await sql.unsafe(`copy ${target} (${columnList(table)}) from stdin`).writable();
  await pipeline(Readable.from(countRows(text, counter), { objectMode: false }), into);
  const { rows, fingerprint } = counter.count;
  if (rows !== table.rows || fingerprint !== table.fingerprint)
    throw new BackupError('Damaged', `${table.file.name} has ${quantity(rows, 'row')}, but the manifest says ${table.rows}`);
}

/** Checks that the database has no Feitian tables, before a restore writes anything. Errors: BadConfig. */
export async function assertNoTables(url: string): Promise<void> {
  const client = connectForBackup(url);
  try {
    await client.begin((sql) => assertEmpty(sql, readMigrations().schemas));
  } finally {
    await client.end({ timeout: 5 });
  }
}

async function assertEmpty(sql: Sql, schemas: readonly string[]): Promise<void> {
  const found = await sql<{ name: string }[]>`select nspname as name from pg_namespace where nspname in ${sql(schemas as string[])}`;
  if (found.length === 0) return;
  const names = found.map(({ name }) => name).join(', ');
  throw new ClusterError(
    'BadConfig',
    `the database already has tables of Feitian (schemas ${names}), so a cluster may be using it. Nothing was changed in it. If FEITIAN_DATABASE_URL is meant for another cluster, unset it; else name an empty database`,
  );
}

/** A table that a user added to our schemas is restored with its columns and rows, but without indexes. */
async function createIfUnknown(sql: Sql, table: TableDump): Promise<void> {
  const columns = table.columns.map(({ name, type }) => `${quotedName(name)} ${type}`);
  await sql.unsafe(`create table if not exists ${qualifiedName(table)} (${columns.join(', ')})`);
}

interface ForeignKey {
  table: string;
  name: string;
  definition: string;
}

async function withoutForeignKeysAndTriggers(sql: Sql, schemas: readonly string[], work: () => Promise<void>): Promise<void> {
  const keys = await sql<ForeignKey[]>`
    select c.conrelid::regclass::text as table, c.conname as name, pg_get_constraintdef(c.oid) as definition
    from pg_constraint c join pg_namespace n on n.oid = c.connamespace
    where c.contype = 'f' and c.conparentid = 0 and n.nspname in ${sql(schemas as string[])} order by 1, 2`;
  const triggers = await sql<Pick<ForeignKey, 'table' | 'name'>[]>`
    select t.tgrelid::regclass::text as table, t.tgname as name
    from pg_trigger t join pg_class c on c.oid = t.tgrelid join pg_namespace n on n.oid = c.relnamespace
    where not t.tgisinternal and t.tgenabled = 'O' and n.nspname in ${sql(schemas as string[])} order by 1, 2`;
  for (const { table, name } of keys) await sql.unsafe(`alter table ${table} drop constraint ${quotedName(name)}`);
  for (const { table, name } of triggers) await sql.unsafe(`alter table ${table} disable trigger ${quotedName(name)}`);
  await work();
  for (const { table, name } of triggers) await sql.unsafe(`alter table ${table} enable trigger ${quotedName(name)}`);
  for (const { table, name, definition } of keys) await sql.unsafe(`alter table ${table} add constraint ${quotedName(name)} ${definition}`);
}
