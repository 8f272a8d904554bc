/** Releases what absent hosts hold on the primary. */
import type { Sql } from '../../services/rds/keeper/connect.ts';

/**
 * Ends the transactions of a host that has stopped replicating, once one of them is idle and blocks another session. TCP would never report a frozen
 * host, whose kernel still answers. A commit that waits for a standby stays, because ending its session would make it visible.
 *
 * @returns the client's address for each ended session
 */
export async function endBlockingSessions(sql: Sql, ownAddress: string): Promise<string[]> {
  const ended = await sql<{ address: string }[]>`
    with absent as materialized (
      select pid, client_addr from pg_stat_activity a
      where host(client_addr) <> ${ownAddress} and xact_start is not null and wait_event_type = 'Client' and state_change < now() - interval '5 s'
        and not exists (select from pg_stat_replication r where r.client_addr = a.client_addr and r.state <> 'backup')
    )
    select host(client_addr) as address, pg_terminate_backend(pid) from pg_stat_activity
    where backend_type = 'client backend' and xact_start is not null and wait_event_type in ('Client', 'Lock') and client_addr in (
      select client_addr from absent where pid in (select unnest(pg_blocking_pids(pid)) from pg_stat_activity where wait_event_type = 'Lock')
    )`;
  return ended.map(({ address }) => address);
}

/** A slot whose WAL is gone can never be used again, not even by a new clone. Patroni creates another if the host is still a member. */
export async function dropLostSlots(sql: Sql): Promise<void> {
  await sql`select pg_drop_replication_slot(slot_name) from pg_replication_slots where wal_status = 'lost' and not active`;
}
