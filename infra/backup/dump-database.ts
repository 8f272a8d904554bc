/**
 * Dumps Feitian's tables into a backup from one consistent snapshot: a single transaction reads them while other clients keep writing. Each table
 * becomes a gzipped file in the text format of `copy`. This needs no `pg_dump`, so it works with any server.
 */

import { connectForBackup, prepareTransaction } from '../../services/archive/connect.ts';
import { gzipped, storeFile, storeLines } from '../../services/backup/client.ts';
import type { BackupStore } from '../../services/backup/contract.ts';
import type { DatabaseDump, Parts, TableDump } from '../../services/backup/core/manifest.ts';
import { quoted, quotedName } from '../../services/base/sql-quote.ts';
import { CHUNKS_TO_SAVE, type ChunkToSave } from '../../services/pangu/client.ts';
import { ClusterError } from '../errors.ts';
import { migratedTo, readMigrations, type Sql } from '../schema-migrations.ts';
import { countRows, RowCounter, type TableCount } from './table-text.ts';

const CURSOR_ROWS = 5_000;

export interface TableShape {
  schema: string;
  name: string;
  columns: { name: string; type: string }[];
}

export interface DumpProgress {
  table: string;
  rows: number;
}

/** `prefix` starts the file names in the store, and ends with a slash. `snapshot`: dump this snapshot, an id from `pg_export_snapshot`. */
export async function dumpDatabase(
  url: string,
  store: BackupStore,
  prefix: string,
  options: { snapshot?: string | undefined; onTable?: (progress: DumpProgress) => void | Promise<void> } = {},
): Promise<Parts['postgres']> {
  return await inSnapshot(url, options.snapshot, async (sql) => {
    const [server] = await sql<{ at: Date; version: string }[]>`select now() as at, current_setting('server_version') as version`;
    const migrated = await migratedTo(sql);
    if (migrated === undefined) throw new ClusterError('BadConfig', 'the database has no tables of Feitian');
    const shapes = await tableShapes(sql, readMigrations().schemas);
    const tables = await dumpTables(sql, shapes, store, prefix, options.onTable);
    let count = 0;
    const file = await storeLines(
      store,
      `${prefix}chunks.jsonl.gz`,
      counted(chunksToSave(sql), () => count++),
    );
    return {
      takenAt: server!.at.toISOString(),
      serverVersion: server!.version,
      migratedTo: migrated,
      tables,
      sequences: await readSequences(sql, readMigrations().schemas),
      chunks: { file, count },
    };
  });
}

/** Runs `read` in one read-only transaction, which sees the exported snapshot if one is given. */
export async function inSnapshot<T>(url: string, snapshot: string | undefined, read: (sql: Sql) => Promise<T>): Promise<T> {
  const client = connectForBackup(url);
  try {
    return (await client.begin('isolation level repeatable read read only', async (sql) => {
      // Must be the first statement. It accepts no parameters, so the id, which comes from Postgres, is inlined.
      if (snapshot !== undefined) await sql.unsafe(`set transaction snapshot ${quoted(snapshot)}`);
      await prepareTransaction(sql);
      return await read(sql);
    })) as T;
  } finally {
    await client.end({ timeout: 5 });
  }
}

export async function dumpTables(
  sql: Sql,
  shapes: readonly TableShape[],
  store: BackupStore,
  prefix: string,
  onTable?: (progress: DumpProgress) => void | Promise<void>,
): Promise<TableDump[]> {
  // Prevents changes to the table definitions during the dump.
  await sql.unsafe(`lock table ${shapes.map(qualifiedName).join(', ')} in access share mode`);
  const tables: TableDump[] = [];
  for (const shape of shapes) {
    const counter = new RowCounter();
    const content = gzipped(readTable(sql, shape, counter));
    const file = await storeFile(store, `${prefix}${shape.schema}.${shape.name}.copy.gz`, content);
    tables.push({ ...shape, ...counter.count, file });
    await onTable?.({ table: `${shape.schema}.${shape.name}`, rows: counter.count.rows });
  }
  return tables;
}

/** The Pangu chunks that the dumped tables refer to, and that the backup must therefore copy. */
export async function* chunksToSave(sql: Sql): AsyncIterable<ChunkToSave> {
  for await (const rows of sql.unsafe<ChunkToSave[]>(CHUNKS_TO_SAVE).cursor(CURSOR_ROWS))
    for (const row of rows) yield { ...row, length: Number(row.length), capacityBytes: Number(row.capacityBytes) };
}

async function* counted<T>(entries: AsyncIterable<T>, count: () => void): AsyncIterable<T> {
  for await (const entry of entries) {
    count();
    yield entry;
  }
}

/** Computes a table's current row count and fingerprint, for comparison with a dump. */
export async function countTable(sql: Sql, shape: TableShape): Promise<TableCount> {
  const counter = new RowCounter();
  for await (const _ of readTable(sql, shape, counter));
  return counter.count;
}

async function* readTable(sql: Sql, shape: TableShape, counter: RowCounter): AsyncIterable<Uint8Array> {
  const messages = await sql.unsafe(`copy ${qualifiedName(shape)} (${columnList(shape)}) to stdout`).readable();
  yield* countRows(messages, counter);
}

export const qualifiedName = ({ schema, name }: { schema: string; name: string }): string => `${quotedName(schema)}.${quotedName(name)}`;
export const columnList = ({ columns }: Pick<TableShape, 'columns'>): string => columns.map(({ name }) => quotedName(name)).join(', ');

/** All tables of these schemas, with their writable columns. */
export async function tableShapes(sql: Sql, schemas: readonly string[]): Promise<TableShape[]> {
  const found = await sql<{ schema: string; name: string; columns: TableShape['columns'] }[]>`
    select n.nspname as schema, c.relname as name,
      json_agg(json_build_object('name', a.attname, 'type', format_type(a.atttypid, a.atttypmod)) order by a.attnum) as columns
    from pg_class c
      join pg_namespace n on n.oid = c.relnamespace
      join pg_attribute a on a.attrelid = c.oid and a.attnum > 0 and not a.attisdropped and a.attgenerated = ''
    where c.relkind = 'r' and c.relpersistence <> 't' and n.nspname in ${sql(schemas as string[])}
    group by n.nspname, c.relname order by n.nspname, c.relname`;
  return found.map(({ schema, name, columns }) => ({ schema, name, columns }));
}

/** Sequences are not transactional. They are read after the tables, so each is at least as high as the numbers in the rows. */
export async function readSequences(sql: Sql, schemas: readonly string[]): Promise<DatabaseDump['sequences']> {
  const found = await sql<{ schema: string; name: string }[]>`
    select n.nspname as schema, c.relname as name from pg_class c join pg_namespace n on n.oid = c.relnamespace
    where c.relkind = 'S' and n.nspname in ${sql(schemas as string[])} order by 1, 2`;
  const read = async ({ schema, name }: { schema: string; name: string }) => {
    const [now] = await sql.unsafe(`select last_value::text as value, is_called as called from ${qualifiedName({ schema, name })}`);
    return { schema, name, value: now!.value as string, called: now!.called as boolean };
  };
  const sequences: DatabaseDump['sequences'] = [];
  for (const each of found) sequences.push(await read(each));
  return sequences;
}
