/**
 * A base backup: an online copy of the database's files, made as in Postgres's manual ("Making a Base Backup Using the Low Level API"). The files
 * change while they are copied, so the copy is consistent only after replaying the WAL from the backup's start to its end.
 *
 * A backup consists of `files.tar.gz`, which `tar` can read, and `manifest.json` with the length and SHA-256 of every file. The manifest is written
 * last: a backup without one is unfinished and is ignored.
 */
import { createHash } from 'node:crypto';
import { open, readdir, readFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import type postgres from 'postgres';
import { Header } from 'tar';
import { z } from 'zod';
import { gzipped, writeJson } from '../backup/client.ts';
import type { BackupStore } from '../backup/contract.ts';
import { ignoreErrno } from '../base/errno.ts';
import { disableTimeouts } from './connect.ts';
import { ArchiveError } from './contract.ts';
import { isDatabaseEntry } from './database-identity.ts';
import { segmentBefore } from './log-names.ts';
import { REQUESTS_DIRECTORY } from './requests.ts';

const copiedFileSchema = z.object({ path: z.string(), bytes: z.int().nonnegative(), sha256: z.string() });
export type CopiedFile = z.output<typeof copiedFileSchema>;

export const baseManifestSchema = z.object({
  endedMs: z.int(),
  firstSegment: z.string(),
  lastSegment: z.string(),
  postgres: z.string(),
  files: z.array(copiedFileSchema),
});
export type BaseManifest = z.output<typeof baseManifestSchema>;

export const FILES = 'files.tar.gz';
export const MANIFEST = 'manifest.json';

export interface BaseBackupOptions {
  /** A dedicated connection that never reconnects, because Postgres aborts the backup when the connection closes. */
  sql: postgres.Sql;
  dataDir: string;
  store: BackupStore;
  /** Prefix of the backup's two files in the store; ends with a slash. */
  prefix: string;
  segmentBytes: number;
  /** Resolves when the WAL up to this segment is in the archive. */
  untilStored: (segment: string) => Promise<void>;
  signal: AbortSignal;
}

export async function takeBaseBackup(options: BaseBackupOptions): Promise<BaseManifest> {
  const { sql, dataDir, store, prefix, segmentBytes, untilStored, signal } = options;
  await disableTimeouts(sql);
  const [server] = await sql`select current_setting('server_version') as version, pg_backup_start('feitian', fast => true)`;
  const files: CopiedFile[] = [];
  let ended: { label: string; map: string; lsn: string; at: Date } | undefined;
  async function* content(): AsyncGenerator<Buffer> {
    for await (const chunk of tarOfData(dataDir, files)) {
      signal.throwIfAborted();
      yield chunk;
    }
    const [stop] = await sql`select labelfile as label, spcmapfile as map, lsn::text as lsn from pg_backup_stop(wait_for_archive => false)`;
    const [clock] = await sql`select clock_timestamp() as at`;
    ended = { ...(stop as { label: string; map: string; lsn: string }), at: (clock as { at: Date }).at };
    if (ended.map.trim() !== '') yield* tarOfText('tablespace_map', ended.map, files);
    yield* tarOfText('backup_label', ended.label, files);
    yield Buffer.alloc(2 * TAR_BLOCK_BYTES);
  }
  await store.put(`${prefix}${FILES}`, gzipped(content()));
  const { label, lsn, at } = ended!;
  const firstSegment = /^START WAL LOCATION: \S+ \(file ([0-9A-F]{24})\)$/m.exec(label)?.[1];
  const timeline = /^START TIMELINE: (\d+)$/m.exec(label)?.[1];
  if (!firstSegment || !timeline) throw new ArchiveError('Damaged', `the backup label of Postgres has no start:\n${label}`);
  const lastSegment = segmentBefore(lsn, Number(timeline), segmentBytes);
  await untilStored(lastSegment);
  // Rounded up, because a point in time during the backup cannot be restored from it.
  const manifest = { endedMs: at.getTime() + 1, firstSegment, lastSegment, postgres: server!.version as string, files };
  await writeJson(store, `${prefix}${MANIFEST}`, manifest);
  return manifest;
}

/** Contents of these directories belong to the running server or are created at its next start. The directories themselves must exist. */
const COPIED_EMPTY = ['pg_wal', 'pg_replslot', 'pg_dynshmem', 'pg_notify', 'pg_serial', 'pg_snapshots', 'pg_stat_tmp', 'pg_subtrans'];
const EXCLUDED = new Set([
  'postmaster.pid',
  'postmaster.opts',
  'backup_label',
  'backup_label.old',
  'tablespace_map',
  'tablespace_map.old',
  'recovery.signal',
  'standby.signal',
  REQUESTS_DIRECTORY,
]);
const isExcluded = (path: string): boolean =>
  EXCLUDED.has(path) || !isDatabaseEntry(path) || basename(path).startsWith('pgsql_tmp') || basename(path).startsWith('pg_internal.init');

const CONTROL_FILE = 'global/pg_control';
const TAR_BLOCK_BYTES = 512;
const READ_BYTES = 1_048_576;

async function* tarOfData(dataDir: string, files: CopiedFile[]): AsyncGenerator<Buffer> {
  for await (const { path, isDirectory } of walk(dataDir, '')) {
    if (isDirectory) yield headerOf({ path: `${path}/`, size: 0, mode: 0o700, type: 'Directory' });
    else if (path !== CONTROL_FILE) yield* tarOfFile(dataDir, path, files);
  }
  yield headerOf({ path: 'pg_wal/archive_status/', size: 0, mode: 0o700, type: 'Directory' });
  yield* tarOfText(CONTROL_FILE, await readUntilStable(join(dataDir, CONTROL_FILE)), files);
}

async function* walk(dataDir: string, parent: string): AsyncGenerator<{ path: string; isDirectory: boolean }> {
  // The directory is gone if its database was dropped meanwhile, which the WAL also records.
  const entries = (await readdir(join(dataDir, parent), { withFileTypes: true }).catch(ignoreErrno('ENOENT'))) ?? [];
  for (const entry of entries) {
    const path = parent === '' ? entry.name : `${parent}/${entry.name}`;
    if (isExcluded(path)) continue;
    if (entry.isSymbolicLink() && parent === 'pg_tblspc')
      throw new ArchiveError(
        'NotPossible',
        `the database has a tablespace outside of its directory (pg_tblspc/${entry.name}), which the archive does not copy`,
      );
    const isDirectory = entry.isDirectory() || COPIED_EMPTY.includes(path);
    yield { path, isDirectory };
    if (isDirectory && !COPIED_EMPTY.includes(path)) yield* walk(dataDir, path);
  }
}

/** Copies as many bytes as the file had when opened. WAL replay redoes later changes, so growth is ignored and a truncation is zero-padded. */
async function* tarOfFile(dataDir: string, path: string, files: CopiedFile[]): AsyncGenerator<Buffer> {
  const file = await open(join(dataDir, path), 'r').catch(ignoreErrno('ENOENT'));
  if (!file) return; // a table that was dropped meanwhile
  try {
    const { size } = await file.stat();
    yield headerOf({ path, size, mode: 0o600, type: 'File' });
    const hash = createHash('sha256');
    for (let at = 0; at < size; ) {
      const wanted = Buffer.alloc(Math.min(READ_BYTES, size - at));
      const { bytesRead } = await file.read(wanted, 0, wanted.length, at);
      const chunk = bytesRead === 0 ? wanted : wanted.subarray(0, bytesRead);
      hash.update(chunk);
      yield chunk;
      at += chunk.length;
    }
    yield padding(size);
    files.push({ path, bytes: size, sha256: hash.digest('hex') });
  } finally {
    await file.close();
  }
}

function* tarOfText(path: string, text: string | Buffer, files: CopiedFile[]): Generator<Buffer> {
  const content = Buffer.from(text as string);
  yield headerOf({ path, size: content.length, mode: 0o600, type: 'File' });
  yield content;
  yield padding(content.length);
  files.push({ path, bytes: content.length, sha256: createHash('sha256').update(content).digest('hex') });
}

/** Reads a file that Postgres overwrites in place. Two identical reads in a row show that the read was not torn. */
async function readUntilStable(path: string): Promise<Buffer> {
  for (let last = await readFile(path); ; ) {
    const again = await readFile(path);
    if (again.equals(last)) return again;
    last = again;
  }
}

function headerOf(fields: { path: string; size: number; mode: number; type: 'File' | 'Directory' }): Buffer {
  const header = new Header(fields);
  header.encode();
  return header.block!;
}

const padding = (bytes: number): Buffer => Buffer.alloc((TAR_BLOCK_BYTES - (bytes % TAR_BLOCK_BYTES)) % TAR_BLOCK_BYTES);
