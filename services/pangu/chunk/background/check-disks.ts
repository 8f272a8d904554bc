import type { Clock } from '../../../base/clock.ts';
import type { Logger } from '../../../base/log.ts';
import { type Loop, startLoop } from '../../../base/loop.ts';
import type { ChunkStore } from '../chunk-store.ts';

/** Each check costs one small synced write per disk. Failures between two checks are found by the next operation on the disk. */
const CHECK_MS = 30_000;

/** Checks the disks periodically to detect changes on idle ones: a vanished mount, a file system turned read-only, a disk that is back. */
export function startCheckingDisks(context: { store: ChunkStore; clock: Clock; log: Logger }, intervalMs = CHECK_MS): Loop {
  return startLoop({ name: 'disks.check', intervalMs, ...context, round: () => context.store.disks.check() });
}
