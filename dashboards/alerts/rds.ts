import { DATABASE_METRICS, KEEPER_METRICS } from '../../services/rds/metrics.ts';
import { max, rate, series, sum } from '../promql.ts';
import type { AlertGroup } from './alert.ts';

const WANTED_INSTANCES = max(series(DATABASE_METRICS.instances), 'database');
/** 0: normal; 1: almost full; above 1: writes are refused. */
const DISK_LEVEL = max(series(KEEPER_METRICS.diskLevel), 'database');
/** Maximum age of the newest base backup: a day, plus the time that a large backup takes. */
const BACKUP_SECONDS_MAX = 36 * 3_600;
const LAG_BYTES_MAX = 64 * 1_048_576;

/** Alerts about the managed Postgres databases. `KEEPER_METRICS` come from the keeper that runs each instance. */
export const rdsAlerts: AlertGroup = {
  name: 'feitian-rds',
  alerts: [
    {
      name: 'DatabaseDown',
      expression: `${WANTED_INSTANCES} unless ${max(series(KEEPER_METRICS.primary), 'database')} == 1`,
      // Longer than a failover.
      for: '1m',
      severity: 'critical',
      summary: 'The database {{ $labels.database }} has no primary',
      description: 'For a minute, no instance has taken writes. A standby takes over only if it has every confirmed commit.',
    },
    {
      name: 'DatabaseStandbyMissing',
      expression: `${WANTED_INSTANCES} - 1 - ${max(series(KEEPER_METRICS.standbys), 'database')} > 0`,
      for: '3m',
      severity: 'warning',
      summary: 'Standbys of the database {{ $labels.database }} are missing: {{ $value }}',
      description:
        'The next failure can stop its writes. If a node stays away for 10 minutes, its instance is replaced on another node with free capacity.',
    },
    {
      name: 'DatabaseStandbyLags',
      expression: `${max(series(KEEPER_METRICS.lagBytes), 'database', 'standby')} > ${LAG_BYTES_MAX}`,
      for: '5m',
      severity: 'warning',
      summary: 'The standby of {{ $labels.database }} on {{ $labels.standby }} is {{ $value | humanize1024 }}B of WAL behind',
      description: 'It gets no new connections for reads. If it has to take over, it must replay this WAL first.',
    },
    {
      name: 'DatabaseAlmostFull',
      expression: `${DISK_LEVEL} == 1`,
      for: '1m',
      severity: 'warning',
      summary: 'The database {{ $labels.database }} is almost full',
      description:
        'An instance uses more than 80 % of its limit, or its node has less than 1 GiB free. At 95 %, or 512 MiB, writes are refused.',
    },
    {
      name: 'DatabaseFull',
      expression: `${DISK_LEVEL} > 1`,
      severity: 'critical',
      summary: 'The database {{ $labels.database }} is full',
      description:
        'An instance has reached its limit, or the disk of its node is nearly full. As the primary, it refuses writes until space is freed.',
    },
    {
      name: 'DatabaseConnectionsFull',
      expression: `${max(series(KEEPER_METRICS.connectionsShare), 'database')} > 0.9`,
      for: '2m',
      severity: 'warning',
      summary: 'The database {{ $labels.database }} uses {{ $value | humanizePercentage }} of its connections',
      description: 'When all are taken, new clients are refused. Open connections go on.',
    },
    {
      name: 'DatabaseSlow',
      expression: `${sum(rate(KEEPER_METRICS.slowStatements, {}, '5m'), 'database')} > 0.2`,
      for: '10m',
      severity: 'warning',
      summary: 'The database {{ $labels.database }} has many slow statements',
      description:
        'For ten minutes, more than twelve statements a minute took longer than log_min_duration_statement, which is a second by default.',
    },
    {
      name: 'DatabaseBackupFailing',
      expression: `${max(series(KEEPER_METRICS.backupFailing), 'database')} > 0 or ${max(series(KEEPER_METRICS.backupSeconds), 'database')} > ${BACKUP_SECONDS_MAX}`,
      for: '5m',
      severity: 'warning',
      summary: 'The backups of the database {{ $labels.database }} fail',
      description:
        'Its WAL is not archived, it has no recent base backup, or the test restore failed. Unarchived WAL counts against its disk limit.',
    },
    {
      name: 'DatabaseCommitsCancelled',
      expression: `${sum(`increase(${series(KEEPER_METRICS.cancelledWaits)}[15m])`, 'database')} > 0`,
      severity: 'warning',
      summary: 'Commits of the database {{ $labels.database }} were cancelled while they waited for a standby',
      description:
        'Their clients were told that they succeeded, but only the primary had them. If a standby took over before it got them, they are lost.',
    },
  ],
};
