import { randomBytes } from 'node:crypto';
import { lt } from 'drizzle-orm';
import type { Clock } from '../../../base/clock.ts';
import { type Database, isDatabaseUnavailable } from '../../../base/database.ts';
import type { Logger } from '../../../base/log.ts';
import { type Loop, startLoop } from '../../../base/loop.ts';
import { TICKET_KEY_MS, TICKET_MS, ticketKeyId } from '../../core/ticket.ts';
import { ticketKeys } from '../../tables.ts';
import type { TicketKey, Tickets } from '../../tickets.ts';

/** How often a master checks for a new daily key. Until then it signs tickets (clients' permissions for chunks) with the previous one. */
const CHECK_MS = 60_000;

/** Returns the keys in the table, including today's, which is created if no other master has done so. Deletes keys whose tickets have all expired. */
export async function loadTicketKeys(db: Database, nowMs: number): Promise<{ keys: TicketKey[]; current: string }> {
  const current = ticketKeyId(nowMs);
  await db
    .insert(ticketKeys)
    .values({ id: current, secret: randomBytes(32), createdAt: new Date(nowMs) })
    .onConflictDoNothing();
  await db.delete(ticketKeys).where(lt(ticketKeys.createdAt, new Date(nowMs - 2 * TICKET_KEY_MS - TICKET_MS)));
  const found = await db.select().from(ticketKeys);
  return { keys: found.map(({ id, secret }) => ({ id, secret })), current };
}

/** Keeps a master's keys for signing tickets up to date. */
export async function followTicketKeys(options: { db: Database; tickets: Tickets; clock: Clock; log: Logger }): Promise<Loop> {
  const { db, tickets, clock, log } = options;
  const round = async (): Promise<void> => {
    if (tickets.current === ticketKeyId(clock.nowMs())) return;
    const { keys, current } = await loadTicketKeys(db, clock.nowMs());
    tickets.setKeys(keys, current);
  };
  await round();
  return startLoop({ name: 'ticket-keys', intervalMs: CHECK_MS, clock, log, isTransient: isDatabaseUnavailable, round });
}
