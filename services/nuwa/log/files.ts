import { dirname, join, resolve } from 'node:path';
import { type FileSystem, nodeFiles, type OpenFile } from './file-system.ts';

/**
 * Files in a Nuwa server's directory:
 *
 *   log-<number>                 a segment of the log, numbered consecutively
 *   snapshot-<index>-<number>    the state after that log index; the log continues in the segment with that number
 *   reached-<number>             empty; the highest segment number so far, to detect that the end of the log was lost
 *   birth                        identifies this set of files, and says whether the server may vote: core/founding.ts
 *   *.tmp                        incomplete files; removed at the next start
 *   restoring                    a restore is incomplete; no server starts from this directory
 *
 * A snapshot's name has the number of the next segment. So a single rename makes the snapshot current and the older segments obsolete. A crash
 * happens either before or after that, never in between.
 */
const NUMBER_DIGITS = 10;
const INDEX_DIGITS = 16;
export const RESTORE_MARKER_FILE = 'restoring';
export const BIRTH_FILE = 'birth';

export function reachedFile(segment: number): string {
  return `reached-${String(segment).padStart(NUMBER_DIGITS, '0')}`;
}

export interface SnapshotName {
  index: number;
  /** The segment in which the log continues. */
  segment: number;
}

export function segmentFile(segment: number): string {
  return `log-${String(segment).padStart(NUMBER_DIGITS, '0')}`;
}

export function snapshotFile({ index, segment }: SnapshotName): string {
  return `snapshot-${String(index).padStart(INDEX_DIGITS, '0')}-${String(segment).padStart(NUMBER_DIGITS, '0')}`;
}

export interface Listing {
  segments: number[];
  snapshots: SnapshotName[];
  /** The highest segment number so far. 0 if there is none: an older version wrote the log, or the file is lost (birth.ts tells which). */
  reached: number;
  /** Incomplete files. */
  temporary: string[];
  /** A restore was interrupted. */
  restoring: boolean;
}

export async function listFiles(dir: string, files: FileSystem = nodeFiles): Promise<Listing> {
  const listing: Listing = { segments: [], snapshots: [], reached: 0, temporary: [], restoring: false };
  for (const name of (await files.list(dir)).sort()) {
    const snapshot = /^snapshot-(\d{16})-(\d{10})$/.exec(name);
    if (name === RESTORE_MARKER_FILE) listing.restoring = true;
    else if (name.endsWith('.tmp')) listing.temporary.push(name);
    else if (snapshot) listing.snapshots.push({ index: Number(snapshot[1]), segment: Number(snapshot[2]) });
    else if (/^log-\d{10}$/.test(name)) listing.segments.push(Number(name.slice(4)));
    else if (/^reached-\d{10}$/.test(name)) listing.reached = Math.max(listing.reached, Number(name.slice(8)));
  }
  return listing;
}

/**
 * The number of a missing segment, and how this is known. The log must have all segments from the one that the snapshot names to the highest one
 * so far. Only a server that has never written anything has no segments.
 */
export function missingSegment(
  snapshot: SnapshotName,
  segments: readonly number[],
  reached: number,
): { segment: number; why: string } | undefined {
  const gap = segments.findIndex((segment, i) => segment !== snapshot.segment + i);
  const end = snapshot.segment + segments.length;
  if (gap > 0) return { segment: snapshot.segment + gap, why: 'a later segment exists' };
  if (gap === 0 || (segments.length === 0 && (snapshot.index > 0 || reached >= end)))
    return { segment: snapshot.segment, why: 'the log starts with it' };
  return reached >= end ? { segment: end, why: 'it existed before' } : undefined;
}

/** Downloads a snapshot of `bytes` bytes through `read` into a file, and syncs it. Errors: the data ends too early, and those of `read`. */
export async function downloadToFile(
  path: string,
  bytes: number,
  read: (offset: number, bytes: number) => Promise<Uint8Array>,
  files: FileSystem = nodeFiles,
): Promise<void> {
  const file = await files.open(path, 'w', 0o600);
  try {
    for (let offset = 0; offset < bytes; ) {
      const piece = await read(offset, Math.min(PIECE_BYTES, bytes - offset));
      if (piece.length === 0) throw new Error(`the snapshot ends at byte ${offset} of ${bytes}`);
      offset = await writeAll(file, piece, offset);
    }
    await file.sync();
  } finally {
    await file.close();
  }
}

/** An RPC can carry up to 4 MiB. Smaller pieces keep the leader's other calls from waiting too long. */
const PIECE_BYTES = 1024 * 1024;

/** Creates a file atomically and durably: writes it under a temporary name, syncs it, renames it, and syncs the directory. */
export async function writeAtomically(
  dir: string,
  name: string,
  write: (file: OpenFile) => Promise<unknown>,
  files: FileSystem,
): Promise<void> {
  const temporary = join(dir, `${name}.tmp`);
  try {
    const file = await files.open(temporary, 'wx');
    try {
      await write(file);
      await file.sync();
    } finally {
      await file.close();
    }
    await files.rename(temporary, join(dir, name));
  } catch (error) {
    await files.remove(temporary).catch(() => {});
    throw error;
  }
  await syncDir(dir, files);
}

/** Creates a directory and its parents durably. */
export async function makeDir(dir: string, files: FileSystem): Promise<void> {
  const first = await files.makeDir(dir);
  if (first === undefined) return; // it exists already
  for (let made = resolve(dir); made !== dirname(first); made = dirname(made)) await syncDir(dirname(made), files);
}

/** New file names are durable only after their directory was synced. */
export async function syncDir(dir: string, files: FileSystem = nodeFiles): Promise<void> {
  const handle = await files.open(dir, 'r');
  try {
    await handle.sync();
  } finally {
    await handle.close();
  }
}

/** `write` may write fewer bytes than requested, so repeat it. @returns the position after the last byte */
export async function writeAll(file: OpenFile, bytes: Uint8Array, position: number): Promise<number> {
  for (let done = 0; done < bytes.length; ) {
    const { bytesWritten } = await file.write(bytes, done, bytes.length - done, position + done);
    if (bytesWritten === 0) throw new Error('the file accepts no more bytes');
    done += bytesWritten;
  }
  return position + bytes.length;
}

/** Throws if the disk has less than `bytes` of free space. */
export async function assertFreeSpace(dir: string, bytes: number, files: FileSystem): Promise<void> {
  const free = await files.freeBytes(dir);
  if (free < bytes) throw new Error(`${dir} has ${free} bytes free, but ${bytes} are needed`);
}
