import type { Dashboard } from '@grafana/grafana-foundation-sdk/dashboard';
import { DATABASE_METRICS, KEEPER_METRICS } from '../services/rds/metrics.ts';
import { createDashboard, type DashboardSettings } from './board.ts';
import { graph } from './panels.ts';
import { max, rate, series, sum } from './promql.ts';

const DATABASE = '{{database}}';
const INSTANCE = '{{database}} on {{node}}';

/** Dashboard of RDS. `KEEPER_METRICS` come from the keeper that runs each Postgres instance. */
export function rdsDashboard(settings: DashboardSettings): Dashboard {
  return createDashboard('rds', 'Databases', 'Postgres databases: instances, load, disks and backups.', settings, {
    panels: [
      graph({
        title: 'Instances',
        description:
          'The primary and the standbys that follow it, beside how many there should be. Fewer means that one is down or is being copied.',
        unit: 'short',
        queries: [
          { expression: `1 + ${max(series(KEEPER_METRICS.standbys), 'database')}`, legend: DATABASE },
          { expression: max(series(DATABASE_METRICS.instances), 'database'), legend: `${DATABASE}, wanted` },
        ],
      }),
      graph({
        title: 'Primary',
        description: '1 for the instance that is the primary. A change is a switchover or a failover.',
        unit: 'short',
        queries: [{ expression: max(series(KEEPER_METRICS.primary), 'database', 'node'), legend: INSTANCE }],
      }),
      graph({
        title: 'Transactions',
        description: 'Transactions per second, also those that only read. A sudden fall to zero means that clients wait or are gone.',
        unit: 'ops',
        queries: [{ expression: sum(rate(KEEPER_METRICS.transactions), 'database'), legend: DATABASE }],
      }),
      graph({
        title: 'Slow statements',
        description:
          'Statements per second that took longer than log_min_duration_statement, a second by default. `feitian rds logs` has their text.',
        unit: 'ops',
        queries: [{ expression: sum(rate(KEEPER_METRICS.slowStatements), 'database'), legend: DATABASE }],
      }),
      graph({
        title: 'Connections',
        description: 'Share of max_connections. At 100 %, clients are refused.',
        unit: 'percentunit',
        limits: { red: 1 },
        queries: [{ expression: max(series(KEEPER_METRICS.connectionsShare), 'database', 'node'), legend: INSTANCE }],
      }),
      graph({
        title: 'Lag of standbys',
        description: 'Log that a standby has not applied. Reads from it lack these changes, and above 64 MiB it gets no new connections.',
        unit: 'bytes',
        queries: [{ expression: max(series(KEEPER_METRICS.lagBytes), 'database', 'standby'), legend: '{{database}} on {{standby}}' }],
      }),
      graph({
        title: 'Disk',
        description: 'Size with all log, as a share of the limit. At 95 %, writes are refused.',
        unit: 'percentunit',
        limits: { red: 0.95 },
        queries: [{ expression: max(series(KEEPER_METRICS.diskShare), 'database', 'node'), legend: INSTANCE }],
      }),
      graph({
        title: 'Age of the base backup',
        description: 'Time since the newest base backup. It should fall once a day.',
        unit: 's',
        queries: [{ expression: max(series(KEEPER_METRICS.backupSeconds), 'database'), legend: DATABASE }],
      }),
      graph({
        title: 'Trouble',
        description:
          'All should be 0. Disk: 1 is almost full, 2 refuses writes, 3 connections. Cancelled commits waited for a standby, and a failover can lose them.',
        unit: 'short',
        queries: [
          { expression: max(series(KEEPER_METRICS.diskLevel), 'database'), legend: `${DATABASE}: disk` },
          { expression: max(series(KEEPER_METRICS.backupFailing), 'database'), legend: `${DATABASE}: backups fail` },
          { expression: sum(rate(KEEPER_METRICS.cancelledWaits), 'database'), legend: `${DATABASE}: cancelled commits per second` },
        ],
      }),
    ],
  });
}
