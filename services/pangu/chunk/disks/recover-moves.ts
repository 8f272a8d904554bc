import { readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { messageOf } from '../../../base/errors.ts';
import type { Logger } from '../../../base/log.ts';
import { type ChunkDisk, removeStaged } from './chunk-disk.ts';

/**
 * Completes or cancels moves between disks that a crash interrupted (see move-chunk.ts). Only `moving/` is read, which has one staging file per move.
 * If that file is also hard-linked in `chunks/`, the copy is complete: it is kept, and the chunk is deleted from the other disks. Otherwise the copy
 * is deleted. Disks are handled one after the other: if two have the same chunk, the first one keeps it.
 */
export async function recoverMoves(disks: readonly ChunkDisk[], log: Logger): Promise<void> {
  for (const disk of disks.filter(({ failed }) => !failed)) {
    try {
      for (const chunk of await readdir(join(disk.path, 'moving'))) await recoverMove(chunk, disk, disks, log);
    } catch (error) {
      log.error({ disk: disk.id, error: messageOf(error) }, 'chunk.moves.unsettled');
      await disk.check();
    }
  }
}

async function recoverMove(chunk: string, disk: ChunkDisk, disks: readonly ChunkDisk[], log: Logger): Promise<void> {
  const [staged, final] = await Promise.all([stat(disk.stagingPath(chunk)), stat(disk.pathOf(chunk)).catch(() => undefined)]);
  const arrived = staged.ino === final?.ino;
  if (arrived) {
    await disk.syncDirectory();
    await Promise.all(disks.filter((other) => other !== disk && !other.failed).map((other) => other.remove(chunk)));
  }
  await removeStaged(disk, chunk);
  log.info({ chunk, disk: disk.id, arrived }, 'chunk.move.settled');
}
