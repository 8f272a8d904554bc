/**
 * Moves chunks from fuller disks of a chunk server to emptier ones, and off a disk that is being retired, until core/disk-balance.ts finds the disks
 * balanced. It is slow on purpose: nothing is at risk, and each moved byte takes disk time from other requests.
 */
import { opendir } from 'node:fs/promises';
import { join } from 'node:path';
import type { Clock } from '../../../base/clock.ts';
import { messageOf } from '../../../base/errors.ts';
import type { Logger } from '../../../base/log.ts';
import { type Loop, startLoop } from '../../../base/loop.ts';
import { type DiskMove, planDiskMove } from '../../core/disk-balance.ts';
import type { ChunkStore } from '../chunk-store.ts';
import type { ChunkDisk } from '../disks/chunk-disk.ts';
import { createPace, moveChunk, type Pace } from '../disks/move-chunk.ts';

export interface BalanceDisksOptions {
  intervalMs?: number;
  /** The default is about an eighth of the bandwidth of a disk with 150 MB/s. @default 20 MiB */
  bytesPerSecond?: number;
}

/** Maximum number of chunks moved before the disks are measured again. */
const BATCH = 32;
const BYTES_PER_SECOND = 20 * 1024 * 1024;

export function startBalancingDisks(
  context: { store: ChunkStore; clock: Clock; log: Logger },
  { intervalMs = 60_000, bytesPerSecond = BYTES_PER_SECOND }: BalanceDisksOptions = {},
): Loop {
  const { clock, log } = context;
  const round = (signal: AbortSignal): Promise<void> => balanceOnce(context, createPace(bytesPerSecond, clock, signal));
  return startLoop({ name: 'disks.balance', intervalMs, clock, log, round });
}

async function balanceOnce({ store, log }: { store: ChunkStore; log: Logger }, pace: Pace): Promise<void> {
  for (let moving = false; ; moving = true) {
    await store.disks.measure();
    const move = planDiskMove(store.disks.usable.map(toPlannerDisk), moving);
    if (!move) return;
    const moved = await moveSome(store, move, pace, log);
    if (moved === 0) return;
    log.info({ ...move, moved }, 'disks.balanced');
  }
}

function toPlannerDisk(disk: ChunkDisk): Parameters<typeof planDiskMove>[0][number] {
  const { id, device, freeBytes, totalBytes } = disk.space;
  return { id, state: disk.retiring ? 'retiring' : 'healthy', device, freeBytes, totalBytes };
}

async function moveSome(store: ChunkStore, { from, to, bytesMax }: DiskMove, pace: Pace, log: Logger): Promise<number> {
  const byId = new Map(store.disks.usable.map((disk) => [disk.id, disk]));
  const [source, target] = [byId.get(from), byId.get(to)];
  if (!source || !target) return 0;
  let moved = 0;
  let left = bytesMax;
  // The order of names in a directory is unrelated to age or file, so the first ones are a fair choice.
  for await (const { name } of await opendir(join(source.path, 'chunks'))) {
    if (moved === BATCH || target.failed || source.failed) break;
    try {
      const lengthBefore = await store.use(name, async ({ length }) => length);
      const outcome = await moveChunk(store, name, target, { bytesMax: left, pace });
      if (outcome !== 'moved') continue;
      moved++;
      left -= lengthBefore;
    } catch (error) {
      await pace.take(0); // throws when the loop is stopped
      log.debug({ chunk: name, from, to, error: messageOf(error) }, 'chunk.not-moved');
    }
  }
  return moved;
}
