import { systemClock } from '../../../base/clock.ts';
import type { ChunkServerContext, Request } from '../context.ts';
import { quarantinesOf } from '../disks/quarantines.ts';

/** Quarantines chunks that the database does not know, and deletes those quarantined over `keepMs` ago. `random` stores random-access chunks. */
export async function quarantine(context: ChunkServerContext, request: Request<'quarantine'>) {
  const { store, random } = context;
  const nowMs = systemClock.nowMs();
  for (const chunk of request.chunks) {
    if (!(await store.moveToQuarantine(chunk))) await random.moveToQuarantine(chunk, nowMs);
  }
  let deleted = 0;
  for (const { quarantine } of quarantinesOf(store, random)) deleted += await quarantine.deleteOld(nowMs, request.keepMs);
  return { deleted };
}
