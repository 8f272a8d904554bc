import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { acquireLock } from '../../base/file-lock.ts';
import type { Logger } from '../../base/log.ts';
import type { SnapshotMetadata } from '../core/raft/types.ts';
import { runSnapshotter, type SnapshotRequest } from '../snapshotter/run.ts';
import { type FileSystem, nodeFiles } from './file-system.ts';

/** What a Nuwa server's storage needs from the operating system: files, a directory lock and a snapshot process. Tests replace them. */
export interface StorageEnvironment {
  files: FileSystem;
  /** Locks the directory for this process. @returns a function that releases it */
  lock(dir: string): Promise<() => Promise<void>>;
  /** Writes the requested snapshot file. A failure leaves no partial file. */
  makeSnapshot(request: SnapshotRequest & { log: Logger; signal: AbortSignal }): Promise<SnapshotMetadata>;
}

export const systemEnvironment: StorageEnvironment = { files: nodeFiles, lock: lockDirectory, makeSnapshot: runSnapshotter };

/** Prevents two servers from writing to the same directory. @returns a function that releases the lock */
export async function lockDirectory(dir: string): Promise<() => Promise<void>> {
  const path = join(dir, 'lock');
  const lock = await acquireLock(path);
  if (!lock.acquired) throw new Error(`${dir} is in use by process ${lock.holder.pid}`);
  return () => rm(path, { force: true });
}
