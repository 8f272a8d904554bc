import { DAYU_AGENT_METRICS, DAYU_MASTER_METRICS } from '../../services/dayu/metrics.ts';
import { ROUTER_METRICS } from '../../services/router/metrics.ts';
import { like, max, not, rate, series, sum, unlike } from '../promql.ts';
import type { AlertGroup } from './alert.ts';

/** Longer than a careful rollout with a few waves takes. A rollout that waits this long for approval is meant to alert too. */
const STUCK_SECONDS = 1800;
/** More exits than `most` in `window` raise an alert. With the restart backoff, a process that always crashes exits about 30 times. */
const CRASHES = { window: '15m', most: 4 };

const NOT_HEALTHY = sum(
  series(DAYU_AGENT_METRICS.instances, { state: unlike('healthy|stopping') }),
  'application',
  'service',
  'version',
  'node',
);

const HAS_APPLICATION = { application: not('') };
const byService = (expression: string): string => sum(expression, 'application', 'service');
const requests = (status: string): string => byService(rate(ROUTER_METRICS.requests, { ...HAS_APPLICATION, status: like(status) }, '1m'));
/** PromQL for the mean request latency of each service. `offset` is a PromQL modifier, such as ` offset 10m`. */
const meanSeconds = (window: string, offset = ''): string =>
  ['_sum', '_count']
    .map((part) => byService(`rate(${series(ROUTER_METRICS.requestSeconds, HAS_APPLICATION, part)}[${window}]${offset})`))
    .join(' / ');

/** Alerts about deployed services and their rollouts. Dayu's agent on each node reports instances, and the router reports requests. */
export const dayuAlerts: AlertGroup = {
  name: 'feitian-dayu',
  alerts: [
    {
      name: 'ServiceUnhealthy',
      // Unhealthy in 90 % of the samples of three minutes. Counted per version and node, so that successive starts do not add up.
      expression: sum(`${NOT_HEALTHY} and count_over_time((${NOT_HEALTHY})[3m:5s]) >= 33`, 'application', 'service'),
      severity: 'warning',
      summary: '{{ $value }} instances of {{ $labels.service }} of {{ $labels.application }} are not healthy',
      description:
        'For three minutes, instances have failed their health checks, or could not be started. They get no requests. The other instances of {{ $labels.application }} go on.',
    },
    {
      name: 'ServiceCrashing',
      expression: `${sum(`increase(${series(DAYU_AGENT_METRICS.restarts)}[${CRASHES.window}])`, 'application', 'service')} > ${CRASHES.most}`,
      severity: 'warning',
      summary: '{{ $labels.service }} of {{ $labels.application }} keeps exiting',
      description: 'Its processes exited {{ $value | humanize }} times within 15 minutes. Each is restarted with a backoff of up to 30 s.',
    },
    {
      name: 'ServiceFailing',
      // Also requires three errors a minute. `for` exceeds the rate window, so one burst, as from a rolled-back version, does not fire.
      expression: `${requests('5xx')} / ${requests('[2-5]xx')} > 0.05 and ${requests('5xx')} > 0.05`,
      for: '90s',
      severity: 'critical',
      summary: '{{ $value | humanizePercentage }} of the requests to {{ $labels.service }} of {{ $labels.application }} get status 5xx',
      description:
        'The service answers with errors, or the router does because no instance is healthy. Nothing is rolled back by itself once a rollout has ended.',
    },
    {
      name: 'ServiceSlow',
      // Services differ too much for one threshold, so each is compared with its own earlier latency.
      expression: `${meanSeconds('2m')} > 1 and ${meanSeconds('2m')} > 3 * ${meanSeconds('6h', ' offset 10m')} and ${requests('[2-5]xx|cut')} > 0.2`,
      for: '3m',
      severity: 'warning',
      summary: 'Requests to {{ $labels.service }} of {{ $labels.application }} take {{ $value | humanizeDuration }} on average',
      description:
        'That is more than three times as long as in the hours before. The service is overloaded, or waits for something that is slow.',
    },
    {
      name: 'VolumeNotCopied',
      expression: `${max(series(DAYU_AGENT_METRICS.volumeCopyFailed), 'application', 'service', 'volume')} > 0`,
      for: '5m',
      severity: 'warning',
      summary: 'Volume {{ $labels.volume }} of {{ $labels.service }} of {{ $labels.application }} is not copied',
      description:
        'Its copies to Pangu have failed for five minutes. The service goes on, but if its node is lost, what it has written since the last copy is lost too.',
    },
    {
      name: 'RolloutStuck',
      expression: `${max(series(DAYU_MASTER_METRICS.rolloutSeconds), 'application', 'version', 'workflow_id')} > ${STUCK_SECONDS}`,
      severity: 'warning',
      summary: 'The rollout of {{ $labels.application }} {{ $labels.version }} has been running for {{ $value | humanizeDuration }}',
      description:
        'The workflow {{ $labels.workflow_id }} has not ended: it is paused, waits for approval, or a wave does not become healthy. Until it ends, two versions are running and no other rollout of {{ $labels.application }} can start.',
    },
  ],
};
