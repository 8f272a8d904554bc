/**
 * Ends the transactions of a frozen host, when others wait for their locks. Its kernel still answers TCP keep-alives, so Postgres would keep them for
 * ever. A timeout would not do: the host's sessions may queue for one lock, and each would hold it for the whole timeout.
 */
import { sql } from 'drizzle-orm';
import { systemClock } from '../../services/base/clock.ts';
import { isDatabaseUnavailable, type OpenDatabase, openDatabase, type Queryable, rows } from '../../services/base/database.ts';
import { startLoop } from '../../services/base/loop.ts';
import { readAlive } from '../../services/hosts/client.ts';
import { controlOf } from '../directory/host-file.ts';
import { databaseUrl } from '../postgres/on-host.ts';
import type { AgentModule } from './agent-context.ts';

const POLL_MS = 3_000;
/** How long a session must have waited for its client. It spares the sessions of a host whose agent only restarts. */
const STALLED_MS = 5_000;

export const releaseLocksModule: AgentModule = (agent) => {
  const { log, signal } = agent;
  let database: OpenDatabase | undefined;
  const liveAddresses = async (): Promise<string[]> => {
    const alive = await readAlive((await agent.connected).nuwa);
    return [agent.host.member, ...agent.host.control.filter(({ name }) => alive.has(name))].map(({ address }) => address);
  };
  const round = async (): Promise<void> => {
    if (!controlOf(agent.host) || agent.host.control.length === 1) return;
    database ??= openDatabase(databaseUrl(agent.host), { connectionsMax: 1 });
    for (const address of await releaseLocks(database.db, liveAddresses)) log.warn({ address }, 'locks.released');
  };
  const loop = startLoop({
    name: 'locks.release',
    intervalMs: POLL_MS,
    signal,
    clock: systemClock,
    log,
    isTransient: isDatabaseUnavailable,
    round,
  });
  void loop.ended.then(() => database?.close());
  return [];
};

/** @returns the addresses whose transactions were ended */
export async function releaseLocks(db: Queryable, liveAddresses: () => Promise<string[]>, stalledMs = STALLED_MS): Promise<string[]> {
  const blocking = await rows<{ address: string }>(
    db,
    sql`select distinct host(client_addr) as address from pg_stat_activity
      where pid in (select unnest(pg_blocking_pids(pid)) from pg_stat_activity where wait_event_type = 'Lock')
        and client_addr is not null and wait_event_type = 'Client' and state_change < now() - ${stalledMs} * interval '1 ms'`,
  );
  if (blocking.length === 0) return [];
  const live = await liveAddresses();
  const lost = blocking.map(({ address }) => address).filter((address) => !live.includes(address));
  // A session that waits for a standby is left alone, because ending it would show a commit that is not replicated.
  for (const address of lost)
    await db.execute(sql`select pg_terminate_backend(pid) from pg_stat_activity
      where host(client_addr) = ${address} and xact_start is not null and wait_event is distinct from 'SyncRep' and pid <> pg_backend_pid()`);
  return lost;
}
