import type { Dashboard } from '@grafana/grafana-foundation-sdk/dashboard';
import { OTS, OTS_METRICS } from '../services/ots/metrics.ts';
import type { DashboardSettings } from './board.ts';
import { clientServiceDashboard } from './client-service.ts';
import { graph } from './panels.ts';
import { like, max, rate, series, sum, top } from './promql.ts';

const SELECTED = { table: like('$table') };

/** Dashboard of OTS. `contents` counts items, `unfilled` marks indexes being backfilled, `expiredAt` is the oldest overdue expiry time. */
export function otsDashboard(settings: DashboardSettings): Dashboard {
  return clientServiceDashboard(OTS, OTS_METRICS, settings, [
    graph({
      title: 'Items by table',
      description:
        'Items in the ten tables that have the most. A table with a time to live that only grows may lack the attribute in its items.',
      unit: 'short',
      queries: [{ expression: top(10, max(series(OTS_METRICS.contents, SELECTED), 'table')), legend: '{{table}}' }],
    }),
    graph({
      title: 'Requests refused by limits',
      description: 'Requests per second beyond a limit of `feitian ots limit`. Clients wait and try again; if it lasts, they fail.',
      unit: 'reqps',
      queries: [{ expression: sum(rate(OTS_METRICS.limited), 'kind', 'name'), legend: '{{kind}} {{name}}' }],
    }),
    graph({
      title: 'Work under way',
      description: 'Indexes that are being filled, and exports, imports and restores. One that stays for hours may be paused or stuck.',
      unit: 'short',
      queries: [
        { expression: sum(max(series(OTS_METRICS.unfilled, SELECTED), 'table', 'index'), 'table'), legend: 'indexes of {{table}}' },
        { expression: max(series(OTS_METRICS.openTasks), 'kind'), legend: '{{kind}}' },
      ],
    }),
    graph({
      title: 'Age of expired items',
      description:
        'How long ago the oldest item expired that is still in a table. About a minute is normal. A line that keeps rising means that removal is stuck or too slow.',
      unit: 's',
      queries: [{ expression: `time() - ${max(series(OTS_METRICS.expiredAt, SELECTED), 'table')}`, legend: '{{table}}' }],
    }),
  ]);
}
