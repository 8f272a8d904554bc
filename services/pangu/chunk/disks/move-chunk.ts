import { constants } from 'node:fs';
import { link } from 'node:fs/promises';
import { join } from 'node:path';
import type { Clock } from '../../../base/clock.ts';
import { ChunkFile } from '../chunk-file.ts';
import type { ChunkStore } from '../chunk-store.ts';
import { DirectorySync } from '../directory-sync.ts';
import { toDiskError } from '../disk.ts';
import { type ChunkDisk, removeQuietly, removeStaged } from './chunk-disk.ts';

const PIECE_BYTES = 1024 * 1024;

/** A rate limiter that several moves can share. */
export interface Pace {
  /** Resolves when this many more bytes may be copied; rejects when the signal given to `createPace` aborts. */
  take(bytes: number): Promise<void>;
}

export function createPace(bytesPerSecond: number, clock: Clock, signal: AbortSignal): Pace {
  let freeAtMs = clock.monotonicMs();
  return {
    take: async (bytes) => {
      signal.throwIfAborted();
      const nowMs = clock.monotonicMs();
      freeAtMs = Math.max(freeAtMs, nowMs) + (bytes / bytesPerSecond) * 1000;
      if (freeAtMs - nowMs > 1) await clock.sleep(freeAtMs - nowMs, signal);
    },
  };
}

export type MoveOutcome = 'moved' | 'notNow' | 'tooLarge';

/**
 * Moves one chunk to another disk of the same server. `withChunkToMove` supplies the chunk's disk, its length, and `switchTo` for step 3. A crash is
 * safe at any point:
 *
 * 1. Copy to `moving/<chunk>`, verify and sync. After a crash, `recoverMoves` deletes this file.
 * 2. Hard-link it as `chunks/<chunk>` and sync. From here on both files are valid; `recoverMoves` keeps the new one.
 * 3. If the chunk is not in use, switch to the new file. Otherwise delete the new link again.
 * 4. Delete the old file, then the name in `moving`, each with a sync, so that no old name can reappear after a later move.
 *
 * Only sealed chunks are moved, so there are no writes meanwhile. Running reads continue with the old file.
 */
export async function moveChunk(
  store: ChunkStore,
  chunk: string,
  to: ChunkDisk,
  options: { bytesMax: number; pace: Pace },
): Promise<MoveOutcome> {
  const outcome = await store.withChunkToMove(chunk, async (from, length, switchTo) => {
    if (from === to) return 'notNow';
    if (length > options.bytesMax) return 'tooLarge';
    try {
      // A leftover file in `moving` may be a hard link to a chunk that is in use: delete it instead of writing to it.
      await removeStaged(to, chunk);
      await copyToStaging(chunk, from, to, length, options.pace);
      await link(to.stagingPath(chunk), to.pathOf(chunk)).catch((error) => {
        throw toDiskError(error, `place chunk ${chunk}`);
      });
      await to.syncDirectory();
    } catch (error) {
      await removeStaged(to, chunk).catch(() => {});
      throw to.recordError(error);
    }
    const switched = switchTo(to);
    if (to.files !== undefined) to.files++;
    if (switched) {
      await removeQuietly(from, chunk);
      await from.syncDirectory();
    } else {
      await to.remove(chunk);
    }
    await removeStaged(to, chunk);
    const stagingSync = new DirectorySync(join(to.path, 'moving'), to.calls);
    await stagingSync.sync().finally(() => stagingSync.close());
    return switched ? 'moved' : 'notNow';
  });
  return outcome ?? 'notNow';
}

async function copyToStaging(chunk: string, from: ChunkDisk, to: ChunkDisk, length: number, pace: Pace): Promise<void> {
  const blameSource = (error: unknown): never => {
    throw from.recordError(error);
  };
  const source = await from.calls.openFile(from.pathOf(chunk), constants.O_RDONLY).catch(blameSource);
  try {
    const target = await to.calls.openFile(to.stagingPath(chunk), constants.O_RDWR | constants.O_CREAT | constants.O_TRUNC);
    try {
      const piece = Buffer.allocUnsafeSlow(PIECE_BYTES);
      for (let at = 0; ; ) {
        const bytes = await from.calls.pread(source, piece, at).catch(blameSource);
        if (bytes === 0) break;
        await pace.take(bytes);
        await to.calls.pwrite(target, [piece.subarray(0, bytes)], at);
        at += bytes;
      }
      const copy = await ChunkFile.open(to.stagingPath(chunk), chunk, async () => {}, to.calls);
      await copy.verify(length).finally(() => copy.close());
      await to.calls.fdatasync(target);
    } finally {
      to.calls.closeFile(target);
    }
  } finally {
    from.calls.closeFile(source);
  }
}
