import type { Dashboard } from '@grafana/grafana-foundation-sdk/dashboard';
import { ODPS_METRICS } from '../services/odps/metrics.ts';
import { createDashboard, type DashboardSettings } from './board.ts';
import { graph, stat } from './panels.ts';
import { max, not, orZero, quantile, rate, series, sum } from './promql.ts';
import { largeQueriesRunning } from './running.ts';

export function odpsDashboard(settings: DashboardSettings): Dashboard {
  return createDashboard('odps', 'SQL', 'SQL queries: their outcomes and resource usage.', settings, {
    panels: [
      stat({
        title: 'Queries running',
        description: 'Queries whose result is being computed now. Large ones are counted too, although they run on many nodes.',
        unit: 'short',
        expression: sum(series(ODPS_METRICS.running)),
      }).span(6),
      largeQueriesRunning().span(6),
      stat({
        title: 'Clients',
        description: 'Connections of Postgres clients, such as psql, DBeaver and Grafana.',
        unit: 'short',
        expression: sum(series(ODPS_METRICS.clients)),
      }).span(6),
      stat({
        title: 'Errors of the service',
        description: 'Queries per second that failed although nothing was wrong with them. Any is a problem.',
        unit: 'reqps',
        expression: orZero(sum(rate(ODPS_METRICS.queries, { result: 'Internal' }))),
      }).span(6),
      graph({
        title: 'Queries',
        description: 'Queries and changes of tables per second that were done, and those that ended with an error.',
        unit: 'reqps',
        queries: [
          { expression: sum(rate(ODPS_METRICS.queries, { result: 'done' })), legend: 'done' },
          { expression: sum(rate(ODPS_METRICS.queries, { result: not('done') })), legend: 'ended with an error' },
        ],
      }),
      graph({
        title: 'Errors by code',
        description:
          'Queries per second that ended with an error. InvalidSql, UnknownTable and PermissionDenied are mistakes of users, and TooLarge needs more than a query may have.',
        unit: 'reqps',
        queries: [{ expression: sum(rate(ODPS_METRICS.queries, { result: not('done') }), 'result'), legend: '{{result}}' }],
      }),
      graph({
        title: 'Time of a query',
        description: 'Time from the text of a query to its result. Half of the queries take no longer than the lowest line.',
        unit: 's',
        queries: [0.5, 0.9, 0.99].map((share) => ({ expression: quantile(share, ODPS_METRICS.querySeconds), legend: `${100 * share} %` })),
      }),
      graph({
        title: 'Read',
        description:
          'Bytes per second of files and tables that were read for queries. Large queries read on other nodes, and are not in it.',
        unit: 'Bps',
        queries: [{ expression: sum(rate(ODPS_METRICS.readBytes), 'instance'), legend: '{{instance}}' }],
      }),
      graph({
        title: 'Usage of limits',
        description:
          'Memory of queries, disk for what does not fit in memory, and connections. Full memory only makes queries slower; at 100 % of the disk they fail, and at 100 % of the connections clients are refused.',
        unit: 'percentunit',
        limits: { red: 1 },
        queries: [{ expression: max(series(ODPS_METRICS.usedShare), 'what'), legend: '{{what}}' }],
      }),
      graph({
        title: 'Running queries and clients',
        description: 'Queries whose result is being computed, and connections of Postgres clients.',
        unit: 'short',
        queries: [
          { expression: sum(series(ODPS_METRICS.running)), legend: 'queries' },
          { expression: sum(series(ODPS_METRICS.clients)), legend: 'clients' },
        ],
      }),
    ],
  });
}
