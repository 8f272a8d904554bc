/**
 * Opens a temporary copy of a database as it was at `targetTime`, so that OTS can restore a table while the original keeps running. Unpacks the base
 * backup of `span` and replays its WAL. The copy's Postgres listens only on a private socket, and exits with this process.
 */

import { mkdir } from 'node:fs/promises';
import { hostname } from 'node:os';
import { dirname, join } from 'node:path';
import { readManifest, replayLog, unpackBase } from '../../../services/archive/client.ts';
import { ArchiveError } from '../../../services/archive/contract.ts';
import type { BackupStore } from '../../../services/backup/contract.ts';
import { Closers } from '../../../services/base/closers.ts';
import type { OpenDatabase } from '../../../services/base/database.ts';
import { measureDisk } from '../../../services/base/measure-disk.ts';
import { formatBytes } from '../../../services/base/units.ts';
import type { OpenReplayRequest } from '../../../services/ots/host.ts';
import { databasePrograms } from '../../setup/database-programs.ts';
import { postgresPrograms, publicDirectory } from '../../setup/postgres.ts';
import { canEnter, postgresUser } from '../../setup/postgres-user.ts';
import { startPostgresOnCopy } from './postgres-on-copy.ts';
import { makeScratchDirectory, removeAbandonedScratch, removeScratchDirectory } from './scratch-directory.ts';

/** Disk space to leave free. The original database may share the disk, and drops its WAL when less than 512 MiB is free. */
const FREE_BYTES_MIN = 1024 * 1_048_576;
const DISK_CHECK_INTERVAL_MS = 1_000;

/** Removes the copies that killed processes have left behind. */
export async function removeAbandonedCopies(directory: string): Promise<void> {
  for (const parent of [directory, await publicDirectory()]) await removeAbandonedScratch(parent);
}

/** The copy is stored in `directory` if the Postgres user can enter it, and otherwise next to its socket, in a directory open to other users. */
export async function openDatabaseAtTime(
  directory: string,
  { span, targetTime, user, database, ...request }: OpenReplayRequest,
): Promise<OpenDatabase> {
  const closers = new Closers();
  const diskFull = new AbortController();
  const signal = AbortSignal.any([request.signal, diskFull.signal]);
  let diskCheckTimer: NodeJS.Timeout | undefined;
  try {
    await removeAbandonedCopies(directory);
    const manifest = await readManifest(request.store, span);
    const [bin, runAs] = await Promise.all([binDirectoryOf(Number.parseInt(manifest.postgres, 10)), postgresUser()]);
    const scratchIn = async (parent: string): Promise<string> => {
      const path = await makeScratchDirectory(parent, runAs);
      closers.add(() => removeScratchDirectory(path));
      return path;
    };
    await mkdir(directory, { recursive: true, mode: 0o700 });
    const socketDir = await scratchIn(await publicDirectory());
    const home = !runAs || (await canEnter(directory, runAs)) ? await scratchIn(directory) : socketDir;
    await assertFreeSpace(
      home,
      manifest.files.reduce((sum, { bytes }) => sum + bytes, 0),
    );
    diskCheckTimer = setInterval(() => assertFreeSpace(home, 0).catch((error) => diskFull.abort(error)), DISK_CHECK_INTERVAL_MS);
    const [store, dataDir] = [abortableStore(request.store, signal), join(home, 'data')];
    await unpackBase(store, span, dataDir, runAs);
    const opened = await replayLog({ store, span, targetTime, dataDir, runAs }, (recovery) =>
      startPostgresOnCopy({ bin, dataDir, sockets: socketDir, runAs, user, database, signal }, recovery),
    );
    closers.add(opened.close);
    return { db: opened.db, close: () => closers.close() };
  } catch (error) {
    await closers.close();
    throw signal.aborted ? signal.reason : error;
  } finally {
    clearInterval(diskCheckTimer);
  }
}

/** Directory of the Postgres binaries for a major version. Prefers the bundled Postgres. */
async function binDirectoryOf(version: number): Promise<string> {
  const bundled = await postgresPrograms().catch(() => undefined);
  return (await databasePrograms(hostname()).postgres({ version, tools: false }, bundled && dirname(bundled.postgres))).bin;
}

async function assertFreeSpace(path: string, bytes: number): Promise<void> {
  const { freeBytes } = await measureDisk(path);
  if (freeBytes >= bytes + FREE_BYTES_MIN) return;
  const shortage = `${dirname(path)} on ${hostname()} has only ${formatBytes(freeBytes)} free`;
  throw new ArchiveError(
    'NotPossible',
    `a restore needs space for a copy of the database and ${formatBytes(FREE_BYTES_MIN)} more, but ${shortage}`,
  );
}

/** A store whose reads fail once the signal has aborted. */
function abortableStore(store: BackupStore, signal: AbortSignal): BackupStore {
  async function* get(name: string, start?: number): AsyncIterable<Uint8Array> {
    for await (const piece of store.get(name, start)) {
      signal.throwIfAborted();
      yield piece;
    }
  }
  return {
    location: store.location,
    get,
    has: (name) => store.has(name),
    list: (prefix) => store.list(prefix),
    put: (name, content) => store.put(name, content),
    remove: (name) => store.remove(name),
    clearAbandoned: (nowMs) => store.clearAbandoned(nowMs),
  };
}
