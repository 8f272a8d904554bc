import type { Readable } from 'node:stream';
import { sql } from 'drizzle-orm';
import type { KeyHolder } from '../../access-keys/client.ts';
import { type Queryable, rows } from '../../base/database.ts';
import { dataFileOf, vectorAt } from '../../base/deletion-vectors.ts';
import { positionDeletes, readDeletedPositions } from '../../datasets/client.ts';
import type { PanguClient } from '../../pangu/contract.ts';
import { mayUseTable } from '../engine/check-rights.ts';
import { historyAt, readHistory, type TableHistory } from '../store/read-history.ts';
import { filesAt } from '../store/read-table-at.ts';
import { holdForIceberg } from '../store/readers.ts';
import { readableFiles } from '../tasks/file-rows.ts';
import { fileLocation, type Located, type MetadataKind, parseObjectKey } from './locations.ts';
import { manifest, manifestList } from './manifest.ts';
import { fitsIceberg, schemaOf } from './schema.ts';
import { tableMetadata } from './table-metadata.ts';

export interface ObjectsContext {
  readonly db: Queryable;
  readonly pangu: PanguClient;
  readonly cluster: string;
}

/** An immutable data file or metadata file of a table. */
export interface TableObject {
  readonly size: number;
  readonly modifiedAtMs: number;
  read(start: number, end: number): Buffer | Readable;
}

/**
 * Opens an object of the virtual bucket from which Iceberg clients read ODPS's tables. Metadata files are generated on demand, for one table version
 * (*state*). @returns undefined if the object does not exist, or the reader may not read the table
 */
export async function openObject(context: ObjectsContext, reader: KeyHolder, key: string): Promise<TableObject | undefined> {
  const located = parseObjectKey(key);
  if (!located) return undefined;
  return 'path' in located ? openFile(context, reader, located) : openMetadata(context, reader, located);
}

/** Opens only files that the catalogue lists: others may belong to a change that was never published. */
async function openFile(
  { db, pangu, cluster }: ObjectsContext,
  reader: KeyHolder,
  { id, path }: Extract<Located, { path: string }>,
): Promise<TableObject | undefined> {
  const [table] = await rows<{ name: string; size: number }>(
    db,
    sql`select name, bytes as size from odps.tables t, lateral (
        select bytes from odps.table_files where (path = ${path} or data_file = ${path}) and "table" = t.name
        union all select bytes from odps.past_files where (path = ${path} or data_file = ${path}) and table_id = t.id and not is_released
      ) files where id = ${id} limit 1`,
  );
  if (!table || !mayUseTable(reader, 'read', table.name, cluster)) return undefined;
  const { size, modifiedAtMs } = await pangu.stat(path);
  if (!vectorAt(path)) return { size, modifiedAtMs, read: (start, end) => pangu.createReadStream(path, { start, end: end - 1 }) };
  const positions = await readDeletedPositions(readableFiles(pangu, [{ path, size: table.size }])[0]!);
  const bytes = positionDeletes(fileLocation(id, dataFileOf(path)), positions);
  return { size: bytes.length, modifiedAtMs, read: (start, end) => bytes.subarray(start, end) };
}

async function openMetadata(
  { db, cluster }: ObjectsContext,
  reader: KeyHolder,
  { id, version, what }: Exclude<Located, { path: string }>,
): Promise<TableObject | undefined> {
  const current = await readHistory(db, { id });
  if (!current || !mayUseTable(reader, 'read', current.name, cluster)) return undefined;
  const history = historyAt(current, version);
  const state = history.states.at(-1);
  if (state?.version !== version || !fitsIceberg(history.columns.at(-1)!.columns)) return undefined;
  if (what !== 'table' && !(await holdForIceberg(db, id, version))) return undefined;
  const bytes = await generateMetadata(db, history, what);
  return { size: bytes.length, modifiedAtMs: state.atMs, read: (start, end) => bytes.subarray(start, end) };
}

async function generateMetadata(db: Queryable, history: TableHistory, what: MetadataKind): Promise<Buffer> {
  if (what === 'table') return Buffer.from(JSON.stringify(tableMetadata(history)));
  const { id, version, columns } = history;
  const schema = schemaOf(columns.at(-1)!.columns, columns.length - 1);
  const state = { id, version, schema, files: await filesAt(db, id, version) };
  return what === 'manifests' ? manifestList(state) : manifest(state, what);
}
