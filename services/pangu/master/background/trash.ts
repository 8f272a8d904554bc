/**
 * Permanently deletes files whose retention time in the trash is over. The trash has one directory per user for each ten minutes of deletions. Every
 * master runs this loop, but only one of them deletes a given directory.
 */
import { systemClock } from '../../../base/clock.ts';
import { isDatabaseUnavailable } from '../../../base/database.ts';
import { type Loop, startLoop } from '../../../base/loop.ts';
import type { MasterContext } from '../context.ts';
import { trashRetentionMs } from '../settings.ts';
import { emptyTrash } from '../tree/trash.ts';

export interface TrashOptions {
  /** Interval between checks. The default is a tenth of the time that one directory covers. @default 60_000 */
  intervalMs?: number;
}

export function startTrashLoop(context: MasterContext, { intervalMs = 60_000 }: TrashOptions = {}): Loop {
  const { db, log } = context;
  const round = async (): Promise<void> => {
    const emptied = await emptyTrash(context, { beforeMs: systemClock.nowMs() - (await trashRetentionMs(db)), isExpiry: true });
    if (emptied > 0) log.info({ emptied }, 'trash.emptied');
  };
  return startLoop({ name: 'trash', intervalMs, firstMs: 0, clock: systemClock, log, isTransient: isDatabaseUnavailable, round });
}
