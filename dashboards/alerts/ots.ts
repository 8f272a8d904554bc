import { OTS, OTS_METRICS } from '../../services/ots/metrics.ts';
import { clientServiceAlerts } from '../client-service.ts';
import { max, rate, series, sum } from '../promql.ts';
import type { AlertGroup } from './alert.ts';

const oldestExpiryTime = (offset = ''): string => max(`${series(OTS_METRICS.expiredAt)}${offset}`, 'table');

export const otsAlerts: AlertGroup = clientServiceAlerts(OTS, OTS_METRICS, [
  {
    name: 'TableRequestsLimited',
    // Fires only if requests are throttled in each of 15 minutes, because throttling short bursts is the purpose of the limits.
    expression: `${sum(rate(OTS_METRICS.limited, {}, '1m'), 'kind', 'name')} > 0`,
    for: '15m',
    severity: 'warning',
    summary: 'The limit of the {{ $labels.kind }} {{ $labels.name }} has refused requests for 15 minutes',
    description: 'Clients ask for more than the limit allows. They wait and try again, so they are slow, and some of their calls may fail.',
  },
  {
    name: 'IndexNotFilled',
    // `unfilled` is 1 during an index's backfill. The minimum over five minutes keeps a restart of OTS from resetting the `for` timer.
    expression: `${max(`min_over_time(${series(OTS_METRICS.unfilled)}[5m])`, 'table', 'index')} == 1`,
    for: '1h',
    severity: 'warning',
    summary: 'The index {{ $labels.index }} of the table {{ $labels.table }} is not filled after an hour',
    description: 'The table is very large, or the work is paused, slowed down or stuck. The table works, but the index cannot be used yet.',
  },
  {
    name: 'ExpiredItemsStay',
    // Fires if the oldest expiry time does not advance. Its age alone means nothing, because clients can write items that expired long ago.
    expression: `${oldestExpiryTime()} == ${oldestExpiryTime(' offset 30m')}`,
    for: '2m',
    severity: 'warning',
    summary: 'Expired items of the table {{ $labels.table }} have not been removed for half an hour',
    description: 'Removal is paused or stuck. Until it goes on, clients still read these items, and they take space.',
  },
]);
