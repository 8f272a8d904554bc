import { systemClock } from '../../../base/clock.ts';
import { loadTicketKeys } from '../access/ticket-keys.ts';
import type { MasterContext } from '../context.ts';

/** Gives a chunk server the keys with which it verifies tickets, the masters' signed permissions to access chunks. */
export async function getTicketKeys({ db }: MasterContext) {
  const { keys } = await loadTicketKeys(db, systemClock.nowMs());
  return { keys: keys.map(({ id, secret }) => ({ id, secret: new Uint8Array(secret) })) };
}
