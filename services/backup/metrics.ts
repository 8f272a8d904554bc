import { gauge } from '../base/declare-metric.ts';
import type { MetricSpecs } from '../base/metrics.ts';

/** Every worker reports the same cluster-wide values, so take the maximum, not the sum. Absent until there is a schedule or a backup. */
export const BACKUP_METRICS = {
  ageSeconds: gauge(
    'feitian_backup_age_seconds',
    'Time since the end of the last usable backup; before the first one, since the schedule was created or the first backup failed',
  ),
  intervalSeconds: gauge('feitian_backup_interval_seconds', 'Interval of the backup schedule; one week if there is no schedule'),
  failed: gauge('feitian_backup_failed', '1 if the last backup failed or lacks chunks of files, otherwise 0'),
} as const satisfies MetricSpecs;
