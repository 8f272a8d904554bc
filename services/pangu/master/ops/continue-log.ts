import { setTimeout as delay } from 'node:timers/promises';
import { sql } from 'drizzle-orm';
import { rows } from '../../../base/database.ts';
import { hasCode } from '../../../base/errors.ts';
import { PanguError } from '../../contract.ts';
import type { LogLocation } from '../../log-contract.ts';
import type { MasterContext, Request } from '../context.ts';
import { endLogChunk } from '../logs/log-locations.ts';
import { locateLog } from './open-log.ts';

/** When a chunk ends, all of its writers call at the same time. One call claims the chunk and seals it; the others poll at this interval. */
const PAUSE_MS = 20;
const ATTEMPTS_MAX = 400;
/** After this many attempts, the master that claimed the chunk counts as failed, and this call takes over. */
const TAKE_OVER_AT_ATTEMPT = 300;

/**
 * Called by a log's writer when its chunk is full or a server failed: seals the chunk and returns the next one. The reply has the writer's mark (its
 * last call that is in the log), which tells it whether to send its records again.
 */
export async function continueLog(
  context: MasterContext,
  { file, chunk, writer, exclude, bytes = 0 }: Request<'continueLog'>,
): Promise<LogLocation> {
  for (let attempt = 1; ; attempt++) {
    const outcome = await endLogChunk(context, { file, chunk, next: { bytes, exclude }, force: attempt >= TAKE_OVER_AT_ATTEMPT });
    if (outcome === 'missing')
      throw new PanguError('EIO', `no server of chunk ${chunk} answers, and only they have its acknowledged records`, {
        details: { chunk, file },
      });
    // Look for the next chunk whatever the outcome, because another call may have sealed this one.
    const location = await locateLog(context, file, bytes, exclude).catch(async (error) => {
      // Add the mark to the error, because the records of the writer's last call may be in the log nevertheless.
      if (hasCode(error, 'EDQUOT')) Object.assign(error.details, await markOf(context, file, writer));
      throw error;
    });
    if (location.chunk !== chunk) return { ...location, ...(await markOf(context, file, writer)) };
    if (attempt === ATTEMPTS_MAX) throw new PanguError('EIO', `chunk ${chunk} of the log cannot be ended`, { details: { chunk, file } });
    await delay(PAUSE_MS);
  }
}

async function markOf({ db }: MasterContext, file: string, writer: string): Promise<{ mark?: { sequence: number; offset: number } }> {
  const [mark] = await rows<{ sequence: number; offset: number }>(
    db,
    sql`select sequence, "offset" from pangu.log_marks where file = ${file} and writer = ${writer}`,
  );
  return mark ? { mark } : {};
}
