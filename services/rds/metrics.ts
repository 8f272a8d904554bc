import { counter, gauge } from '../base/declare-metric.ts';
import type { MetricSpecs } from '../base/metrics.ts';

/** Exported by each keeper; the scrape target adds the node as a label. "Log" means the WAL. */
export const KEEPER_METRICS = {
  primary: gauge('feitian_rds_primary', '1 if this instance is the primary, 0 if not', 'database'),
  standbys: gauge('feitian_rds_standbys', 'Standbys that follow this primary', 'database'),
  lagBytes: gauge('feitian_rds_lag_bytes', 'Log that a standby of this primary has not applied', 'database', 'standby'),
  diskShare: gauge('feitian_rds_disk_share', 'Size of this instance with all its log, as a share of its limit', 'database'),
  diskLevel: gauge('feitian_rds_disk_level', '0: enough free space; 1: almost full; 2: refuses writes; 3: refuses connections', 'database'),
  connectionsShare: gauge('feitian_rds_connections_share', 'Connections of this instance, as a share of max_connections', 'database'),
  transactions: counter('feitian_rds_transactions_total', 'Transactions that have ended on this instance', 'database'),
  slowStatements: counter('feitian_rds_slow_statements_total', 'Statements that took longer than log_min_duration_statement', 'database'),
  cancelledWaits: counter('feitian_rds_cancelled_waits_total', 'Commits that were cancelled while they waited for a standby', 'database'),
  backupSeconds: gauge('feitian_rds_backup_age_seconds', 'Age of the newest base backup', 'database'),
  backupFailing: gauge(
    'feitian_rds_backup_failing',
    '1 if the log is not archived, or a base backup or its trial restore has failed',
    'database',
  ),
} as const satisfies MetricSpecs;

/** Exported by each worker for the whole cluster, so that a database whose keepers are all dead is visible too. */
export const DATABASE_METRICS = {
  instances: gauge('feitian_rds_instances_wanted', 'Instances that a database should have', 'database'),
} as const satisfies MetricSpecs;
