import { counter, gauge } from '../base/declare-metric.ts';
import type { MetricSpecs } from '../base/metrics.ts';

/** Exported by the role `postgres` of each control host. Only the primary reports those about standbys and commits. */
export const POSTGRES_METRICS = {
  primary: gauge('feitian_postgres_primary', "1 if this instance is the primary of the cluster's own database, 0 if not"),
  standbys: gauge('feitian_postgres_standbys', 'Standbys that stream from this primary'),
  standbysWanted: gauge('feitian_postgres_standbys_wanted', 'Control hosts besides that of this primary'),
  lagBytes: gauge('feitian_postgres_lag_bytes', 'WAL that a standby of this primary has not applied', 'standby'),
  waitingCommits: gauge('feitian_postgres_waiting_commits', 'Commits that are waiting for a standby'),
  connectionsShare: gauge('feitian_postgres_connections_share', 'Connections of this instance, as a share of max_connections'),
  transactions: counter('feitian_postgres_transactions_total', 'Transactions that have ended on this instance'),
} as const satisfies MetricSpecs;
