/** The health query of an instance, and the metrics that come from it. */
import { collectOnScrape, createMetrics } from '../../services/base/metrics.ts';
import { POSTGRES_METRICS } from '../../services/postgres/metrics.ts';
import type { Sql } from '../../services/rds/keeper/connect.ts';

export interface InstanceSample {
  isStreaming: boolean;
  hasLostSlots: boolean;
  /** The standbys that stream from this instance. */
  standbys: { name: string; lagBytes: number }[];
  waitingCommits: number;
  connectionsShare: number;
  transactions: number;
}

export async function takeSample(sql: Sql): Promise<InstanceSample> {
  const [sample] = await sql<InstanceSample[]>`
    select exists (select from pg_stat_wal_receiver where status = 'streaming') as "isStreaming",
      exists (select from pg_replication_slots where wal_status = 'lost') as "hasLostSlots",
      (select coalesce(json_agg(json_build_object('name', application_name, 'lagBytes', pg_current_wal_lsn() - replay_lsn)), '[]')
        from pg_stat_replication where state = 'streaming' and replay_lsn is not null and not pg_is_in_recovery()) as standbys,
      (select count(*)::int from pg_stat_activity where wait_event = 'SyncRep') as "waitingCommits",
      sum(numbackends)::float8 / current_setting('max_connections')::int as "connectionsShare",
      sum(xact_commit + xact_rollback)::float8 as transactions
    from pg_stat_database`;
  return sample!;
}

export function reportMetrics(
  instance: { readonly sample: InstanceSample | undefined; readonly isPrimary: boolean },
  hosts: () => number,
): void {
  const metrics = createMetrics(POSTGRES_METRICS);
  const ofPrimary = (): InstanceSample | undefined => (instance.isPrimary ? instance.sample : undefined);
  const values = {
    primary: () => Number(instance.isPrimary),
    standbys: () => ofPrimary()?.standbys.length,
    standbysWanted: () => ofPrimary() && hosts() - 1,
    waitingCommits: () => ofPrimary()?.waitingCommits,
    connectionsShare: () => instance.sample?.connectionsShare,
    transactions: () => instance.sample?.transactions,
  };
  for (const [name, read] of Object.entries(values))
    collectOnScrape(metrics[name as keyof typeof values], () => {
      const value = read();
      return value === undefined ? [] : [{ labels: {}, value }];
    });
  collectOnScrape(metrics.lagBytes, () =>
    (ofPrimary()?.standbys ?? []).map(({ name, lagBytes }) => ({ labels: { standby: name }, value: lagBytes })),
  );
}
