import type { Dashboard } from '@grafana/grafana-foundation-sdk/dashboard';
import type { ClientService, ClientServiceMetrics, QuotaShareMetric, ServiceWithQuotas } from '../services/base/client-service.ts';
import type { Alert, AlertGroup } from './alerts/alert.ts';
import { createDashboard, type DashboardSettings, labelVariable } from './board.ts';
import { graph, stat } from './panels.ts';
import { like, max, orZero, quantile, rate, series, sum, top } from './promql.ts';

type Graph = ReturnType<typeof graph>;

const SELECTED = { action: like('$action') };

const capitalize = (text: string): string => text[0]!.toUpperCase() + text.slice(1);

/**
 * The dashboard that OSS and OTS share: requests and stored data. `thing` is `bucket` or `table`, `contents` is `objects` or `items`, `counted` is a
 * note such as "all versions count", and `choices` are Grafana variables. The panels in `extras` can use them as `$action` and `$bucket` or `$table`.
 */
export function clientServiceDashboard(
  service: ClientService,
  metrics: ClientServiceMetrics,
  settings: DashboardSettings,
  extras: Graph[],
): Dashboard {
  const { name, title, about, clients, thing, contents, counted } = service;
  const chosen = { [thing]: like(`$${thing}`) };
  const things = `${thing}s`;
  return createDashboard(name, title, `${capitalize(about)}: requests of ${clients}, and what is in the ${things}.`, settings, {
    choices: [labelVariable('action', 'action', metrics.requests), labelVariable(thing, thing, metrics.bytes)],
    panels: [
      stat({
        title: 'Requests',
        description: `Requests of ${clients} per second.`,
        unit: 'reqps',
        expression: orZero(sum(rate(metrics.requests, SELECTED))),
      }).span(6),
      stat({
        title: 'Errors of the service',
        description: 'Requests per second that the service could not answer (status 5xx). Clients repeat them.',
        unit: 'reqps',
        expression: orZero(sum(rate(metrics.requests, { ...SELECTED, status: '5xx' }))),
      }).span(6),
      stat({
        title: capitalize(contents),
        description: `${capitalize(contents)} in the ${things}; ${counted}.`,
        unit: 'short',
        expression: sum(max(series(metrics.contents, chosen), thing)),
      }).span(6),
      stat({
        title: 'Stored',
        description: `Bytes in the ${things}; ${counted}, and replicas do not.`,
        unit: 'bytes',
        expression: sum(max(series(metrics.bytes, chosen), thing)),
      }).span(6),
      graph({
        title: 'Requests by action',
        description: 'Requests per second, for the ten most frequent actions.',
        unit: 'reqps',
        queries: [{ expression: top(10, sum(rate(metrics.requests, SELECTED), 'action')), legend: '{{action}}' }],
      }),
      graph({
        title: 'Requests by status',
        description:
          'Requests per second by the class of their status. 4xx are refusals, such as for missing rights or a condition that does not hold. `cut` are responses that the client did not read to the end.',
        unit: 'reqps',
        queries: [{ expression: sum(rate(metrics.requests, SELECTED), 'status'), legend: '{{status}}' }],
      }),
      graph({
        title: 'Time of a request, 99th percentile',
        description: 'Time from the headers of a request to the end of its answer, for the ten slowest actions. Large transfers take long.',
        unit: 's',
        queries: [{ expression: top(10, quantile(0.99, metrics.requestSeconds, ['action'], SELECTED)), legend: '{{action}}' }],
      }),
      graph({
        title: 'Transfer',
        description: `Bytes per second from and to ${clients}.`,
        unit: 'Bps',
        queries: [
          { expression: sum(rate(metrics.receivedBytes)), legend: 'received' },
          { expression: sum(rate(metrics.sentBytes)), legend: 'sent' },
        ],
      }),
      graph({
        title: `Largest ${things}`,
        description: `Bytes in the ten largest ${things}; ${counted}, and replicas do not.`,
        unit: 'bytes',
        queries: [{ expression: top(10, max(series(metrics.bytes, chosen), thing)), legend: `{{${thing}}}` }],
      }),
      ...extras,
    ],
  });
}

/** The panel for a service with quotas, such as OSS. */
export function quotaPanel({ thing, contents }: ServiceWithQuotas, quotaShare: QuotaShareMetric): Graph {
  return graph({
    title: 'Used quota',
    description: `How much of their quota the ${thing}s use. At 100 % they take no new ${contents}. A ${thing} without a quota is not shown.`,
    unit: 'percentunit',
    queries: [{ expression: top(10, max(series(quotaShare, { [thing]: like(`$${thing}`) }), thing)), legend: `{{${thing}}}` }],
  });
}

const WINDOW = '5m';
/** Share of failed requests above which the alert fires. Clients retry single failures unnoticed. */
const FAILED_SHARE = 0.01;
const QUOTA_SHARE = 0.9;

/** The alert for failing requests that OSS and OTS share, followed by the service's own alerts. */
export function clientServiceAlerts(service: ClientService, metrics: ClientServiceMetrics, extras: Alert[]): AlertGroup {
  const { name, about, clients, failingAlert } = service;
  return {
    name: `feitian-${name}`,
    alerts: [
      {
        name: failingAlert,
        expression: `${sum(rate(metrics.requests, { status: '5xx' }, WINDOW))} / ${sum(rate(metrics.requests, {}, WINDOW))} > ${FAILED_SHARE}`,
        for: '2m',
        severity: 'critical',
        summary: `{{ $value | humanizePercentage }} of the requests to ${about} fail`,
        description: `${clients} get answers with status 5xx. They repeat these requests for some time, and then fail.`,
      },
      ...extras,
    ],
  };
}

export function quotaAlert({ thing, contents, whenFull, almostFullAlert }: ServiceWithQuotas, quotaShare: QuotaShareMetric): Alert {
  return {
    name: almostFullAlert,
    expression: `${max(series(quotaShare), thing)} > ${QUOTA_SHARE}`,
    for: '2m',
    severity: 'warning',
    summary: `${capitalize(thing)} {{ $labels.${thing} }} uses {{ $value | humanizePercentage }} of its quota`,
    description: `At 100 %, it takes no new ${contents}: ${whenFull}.`,
  };
}
