/** Restores one Pangu file from a backup, without a cluster: the dumped tables list the file's chunks. `manifest.set` is the backup's id. */
import { open, rm } from 'node:fs/promises';
import { gunzipped, readLines, readStored } from '../../services/backup/client.ts';
import type { BackupStore } from '../../services/backup/contract.ts';
import { isLeftOut, type Manifest, type TableDump } from '../../services/backup/core/manifest.ts';
import { quantity } from '../../services/base/units.ts';
import { readChunkObject, type StoredChunk } from '../../services/pangu/client.ts';
import { ClusterError } from '../errors.ts';

/**
 * Writes the Pangu file `path` to the local file `target`, which must not exist. @returns its length. Errors: BadConfig; EIO if the backup is
 * damaged.
 */
export async function restoreFile(store: BackupStore, manifest: Manifest, path: string, target: string): Promise<number> {
  const { files, postgres } = manifest.parts;
  if (isLeftOut(files)) throw new ClusterError('BadConfig', `the backup ${manifest.set} has no contents of files: ${files.leftOut}`);
  const table = (name: string): TableDump => postgres.tables.find((each) => each.schema === 'pangu' && each.name === name)!;
  const inode = await findInode(store, table('inodes'), path);
  if (!inode) throw new ClusterError('BadConfig', `the backup ${manifest.set} has no file ${path}`);
  if (inode.type !== 'file') throw new ClusterError('BadConfig', `${path} is a directory; restore a single file, or the whole cluster`);

  const offsets = new Map<string, number>();
  for await (const chunk of readRows(store, table('chunks'), ['id', 'file', 'offset', 'length']))
    if (chunk.file === inode.id && chunk.length !== '0') offsets.set(chunk.id!, Number(chunk.offset));
  const stored: StoredChunk[] = [];
  for (const index of files.indexes)
    for await (const chunk of readLines<StoredChunk>(store, index)) if (offsets.has(chunk.chunk)) stored.push(chunk);
  if (stored.length < offsets.size)
    throw new ClusterError(
      'BadConfig',
      `the backup ${manifest.set} is missing ${quantity(offsets.size - stored.length, 'chunk')} of ${path}`,
    );

  const file = await open(target, 'wx', 0o600);
  try {
    let end = 0;
    for (const chunk of stored) {
      let position = offsets.get(chunk.chunk)!;
      for await (const piece of readChunkObject(store, chunk)) {
        await file.write(piece, 0, piece.length, position);
        position += piece.length;
      }
      end = Math.max(end, position);
    }
    // A random-access file may end with a range that was never written.
    const length = inode.state === 'closed' ? Number(inode.size) : end;
    await file.truncate(length);
    await file.sync();
    return length;
  } catch (error) {
    await rm(target, { force: true });
    throw error;
  } finally {
    await file.close();
  }
}

const COLUMNS = ['id', 'parent', 'name', 'type', 'state', 'size', 'target', 'deleted_at'] as const;
type Inode = SavedRow<(typeof COLUMNS)[number]>;

/** Reads the table once, collects the inodes named in the path, and follows it. An inode with a `target` is an unfinished, still hidden file. */
async function findInode(store: BackupStore, table: TableDump, path: string): Promise<Inode | undefined> {
  const names = path.split('/').filter((name) => name !== '');
  const found: Inode[] = [];
  for await (const inode of readRows(store, table, COLUMNS))
    if (names.includes(inode.name!) && inode.deleted_at === null && inode.target === null) found.push(inode);
  let current: Inode | undefined;
  for (const name of names) {
    const parent = current?.id ?? 'root';
    current = found.find((inode) => inode.parent === parent && inode.name === name);
    if (!current) return undefined;
  }
  return current;
}

/** A row of a dumped table, with each value as text. */
export type SavedRow<Column extends string> = Record<Column, string | null>;

/** Reads the `wanted` columns of a dumped table, without a database. Errors: Damaged, after the last row at the latest. */
export async function* readRows<Column extends string>(
  store: BackupStore,
  { columns, file }: TableDump,
  wanted: readonly Column[],
): AsyncGenerator<SavedRow<Column>> {
  const columnIndexes = wanted.map((name) => [name, columns.findIndex((column) => column.name === name)] as const);
  const decoder = new TextDecoder();
  let rest = '';
  for await (const piece of gunzipped(readStored(store, file))) {
    const lines = (rest + decoder.decode(piece, { stream: true })).split('\n');
    rest = lines.pop()!;
    for (const line of lines) {
      const fields = line.split('\t');
      yield Object.fromEntries(columnIndexes.map(([name, columnIndex]) => [name, readValue(fields[columnIndex])])) as SavedRow<Column>;
    }
  }
}

const ESCAPED: Readonly<Record<string, string>> = { b: '\b', f: '\f', n: '\n', r: '\r', t: '\t', v: '\v' };

/** Decodes a value from the text format of `copy` (https://www.postgresql.org/docs/current/sql-copy.html). */
export function readValue(field: string | undefined): string | null {
  if (field === undefined || field === '\\N') return null;
  return field.includes('\\') ? field.replaceAll(/\\(.)/g, (_, character: string) => ESCAPED[character] ?? character) : field;
}
