/** Lets the participants of publications release what they keep, as time passes and the disks fill. */

import { systemClock } from '../../../base/clock.ts';
import { isDatabaseUnavailable } from '../../../base/database.ts';
import { type Loop, startLoop } from '../../../base/loop.ts';
import type { MasterContext } from '../context.ts';
import { keptSpace } from '../ops/kept-space.ts';

const INTERVAL_MS = 15_000;
const REPLICAS_USUAL = 3;

export function startParticipantsLoop({ db, log, chunkServers, participants = {} }: MasterContext): Loop {
  const round = async (): Promise<void> => {
    const nodes = chunkServers.list();
    // While nodes start or restart, the free space looks smaller than it is.
    const isSettled = nodes.length > 0 && nodes.every(({ upSinceMs = 0 }) => performance.now() - upSinceMs > 4 * INTERVAL_MS);
    const freeBytes = nodes.reduce((sum, node) => sum + node.freeBytes, 0) / Math.min(REPLICAS_USUAL, nodes.length);
    // A worker with the database keeps all kept data within one budget.
    const isInBudget = (await keptSpace({ db })).kept?.bytes.replaced !== undefined;
    for (const participant of Object.values(participants))
      await participant.maintain?.(db, isSettled && !isInBudget ? freeBytes : Number.POSITIVE_INFINITY);
  };
  return startLoop({ name: 'participants', intervalMs: INTERVAL_MS, clock: systemClock, log, isTransient: isDatabaseUnavailable, round });
}
