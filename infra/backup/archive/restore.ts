/**
 * Point-in-time recovery of a cluster's database. Unpacks a base backup into a new data directory and starts a private Postgres there to replay the
 * WAL up to the target time. Only then does the new directory replace the old one, which is kept under another name.
 *
 *     postgres.restoring ──► postgres.restored ──► postgres ──► postgres.before-<time>
 *       in progress           complete              in use       the previous database
 *
 * If `postgres` is a mount point, all of this happens inside it, because a mount point cannot be renamed.
 */

import { lstat, mkdir, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { ArchiveError } from '../../../services/archive/contract.ts';
import { type Span, spanFor } from '../../../services/archive/spans.ts';
import { readSeries } from '../../../services/archive/stored-series.ts';
import { unpackBase } from '../../../services/archive/unpack-base.ts';
import type { BackupStore } from '../../../services/backup/contract.ts';
import { lockHolder } from '../../../services/base/file-lock.ts';
import { quantity } from '../../../services/base/units.ts';
import { acceptPartsAtNextStart } from '../../cluster/check-parts.ts';
import { readLauncherRecord } from '../../cluster/launcher-record.ts';
import { clusterLayoutOf } from '../../directory/layout.ts';
import { ensurePasswordFile } from '../../directory/password-file.ts';
import {
  finishInterruptedMove,
  moveBackTempPath,
  movePostgresData,
  movePostgresDataBack,
  oldDatabaseName,
  RESTORED_DATABASE_DIR,
  removeLinkedPostgresData,
  replaceMountContents,
  resolveDataDirectory,
  restoreWorkDirectory,
} from '../../postgres/embedded/data-directory.ts';
import type { PostgresHome } from '../../postgres/embedded/server.ts';
import { postgresPrograms } from '../../setup/postgres.ts';
import { formatTime } from '../../terminal/units.ts';
import { replayClusterWal } from './replay.ts';

export interface PointInTimeOptions {
  /** Directory of a stopped cluster. Its `postgres` may be missing. */
  clusterDir: string;
  store: BackupStore;
  /** Name of the archived cluster, because one store may have archives of several. @default any */
  cluster?: string;
  targetTime: number | 'latest';
  onStep?: (step: string) => void;
}

export interface PointInTimeResult {
  /** Time of the last commit that the database now has. Absent when nothing was committed after the base backup. */
  lastTransactionMs?: number;
  /** The new path of the previous database. */
  before?: string;
}

export function describeRestored({ lastTransactionMs }: PointInTimeResult): string {
  if (lastTransactionMs === undefined) return 'as the base backup was: nothing was committed after it';
  return `up to the transaction of ${formatTime(lastTransactionMs)}`;
}

/** Finds the span (base backup and WAL segments) for the target time. Changes nothing. Errors: NoMoment, with the restorable times. */
export async function planPointInTimeRestore({
  store,
  cluster,
  targetTime,
}: Pick<PointInTimeOptions, 'store' | 'cluster' | 'targetTime'>): Promise<Span> {
  const series = await readSeries(store);
  return spanFor(
    series.filter((each) => cluster === undefined || each.cluster === cluster),
    targetTime,
  );
}

/** Errors: NoMoment, NotPossible (the cluster is running), Damaged, RecoveryFailed. The old database is untouched until the last step. */
export async function restoreToPointInTime(options: PointInTimeOptions): Promise<PointInTimeResult> {
  const { clusterDir, store, targetTime, onStep = () => {} } = options;
  await assertDown(clusterDir);
  const span = await planPointInTimeRestore(options);
  const path = join(clusterDir, 'postgres');
  await finishInterruptedMove(clusterDir);
  await mkdir(clusterDir, { recursive: true, mode: 0o700 });
  const workDir = await restoreWorkDirectory(clusterDir);
  const [restoring, restored] = [join(workDir, 'postgres.restoring'), join(workDir, RESTORED_DATABASE_DIR)];
  await discard(restoring);
  const programs = await postgresPrograms();
  const home: PostgresHome = {
    programs,
    directory: clusterDir,
    dataDir: await resolveDataDirectory(restoring, programs.runAs),
    password: await ensurePasswordFile(join(clusterDir, 'keys', 'postgres-password')),
  };
  try {
    onStep(`unpacking the base backup ${span.base.id}`);
    await unpackBase(store, span, home.dataDir, programs.runAs);
    onStep(`replaying up to ${quantity(span.segments.length, 'file')} of the log`);
    const logs = join(clusterDir, 'logs');
    await mkdir(logs, { recursive: true, mode: 0o700 });
    const lastTransactionMs = await replayClusterWal({ home, store, span, targetTime, log: join(logs, 'postgres-restore.log') });
    // The database is now older than the data of Nuwa, Temporal and the disks. That is intended, so tell the next start to accept it.
    acceptPartsAtNextStart(clusterLayoutOf(clusterDir), ['postgres']);
    await movePostgresDataBack(restoring);
    await movePostgresData(restoring, restored);
    const oldPath =
      workDir === path ? await replaceMountContents(path, oldDatabaseName(Date.now())) : await replaceDirectory(restored, path);
    return { ...(lastTransactionMs === undefined ? {} : { lastTransactionMs }), ...(oldPath ? { before: oldPath } : {}) };
  } finally {
    await discard(restoring);
  }
}

/** Puts `restored` in place of `path`, and renames the old database. @returns its new path, if there was one */
async function replaceDirectory(restored: string, path: string): Promise<string | undefined> {
  const oldPath = (await lstat(path).catch(() => undefined)) ? join(dirname(path), oldDatabaseName(Date.now())) : undefined;
  if (oldPath) {
    await movePostgresDataBack(path); // after a crash, `path` may be a link to data in another directory
    await movePostgresData(path, oldPath);
  }
  await movePostgresData(restored, path);
  return oldPath;
}

async function assertDown(clusterDir: string): Promise<void> {
  const { lockFile, recordFile } = clusterLayoutOf(clusterDir);
  const isUp = (await lockHolder(lockFile)) !== undefined || (await readLauncherRecord(recordFile)) !== undefined;
  if (isUp)
    throw new ArchiveError('NotPossible', `the cluster in ${clusterDir} is running, or was killed; stop it first with: feitian down`);
}

async function discard(path: string): Promise<void> {
  await removeLinkedPostgresData(path);
  for (const each of [path, moveBackTempPath(path)]) await rm(each, { recursive: true, force: true });
}
