import { ODPS_METRICS } from '../../services/odps/metrics.ts';
import { max, rate, series, sum } from '../promql.ts';
import type { AlertGroup } from './alert.ts';

const WINDOW = '5m';
const FAILED_SHARE = 0.05;
/** Minimum failure rate for the alert, because a restart can make a single query fail. */
const FAILED_PER_SECOND = 3 / 300;
const CONNECTIONS_SHARE = 0.9;

const failed = sum(rate(ODPS_METRICS.queries, { result: 'Internal' }, WINDOW));

export const odpsAlerts: AlertGroup = {
  name: 'feitian-odps',
  alerts: [
    {
      name: 'SqlFailing',
      expression: `${failed} / ${sum(rate(ODPS_METRICS.queries, {}, WINDOW))} > ${FAILED_SHARE} and ${failed} > ${FAILED_PER_SECOND}`,
      for: '2m',
      severity: 'critical',
      summary: '{{ $value | humanizePercentage }} of the SQL queries fail',
      description:
        'Nothing is wrong with these queries: the service could not read files or tables, or has a defect. Clients get the error XX000.',
    },
    {
      name: 'SqlConnectionsFull',
      expression: `${max(series(ODPS_METRICS.usedShare, { what: 'connections' }), 'instance')} > ${CONNECTIONS_SHARE}`,
      for: '2m',
      severity: 'warning',
      summary: '{{ $value | humanizePercentage }} of the SQL connections of {{ $labels.instance }} are in use',
      description: 'At 100 %, further Postgres clients are refused with "too many clients". Those that are connected are not affected.',
    },
  ],
};
