import { ROUTER_METRICS } from '../services/router/metrics.ts';
import { graph } from './panels.ts';
import { like, quantile, rate, series, sum, top } from './promql.ts';

const SELECTED = { application: like('$application') };

/** Panels about the requests that the router proxied to deployed services, for the Dayu dashboard. Status `cut` is an aborted response. */
export const requestPanels = () => [
  graph({
    title: 'Requests',
    description: 'Requests per second that came through the router, by service.',
    unit: 'reqps',
    queries: [
      {
        expression: top(10, sum(rate(ROUTER_METRICS.requests, SELECTED), 'application', 'service')),
        legend: '{{application}} {{service}}',
      },
    ],
  }),
  graph({
    title: 'Requests by version',
    description:
      'Requests per second by the version that answered them. While requests are split, the lines show the share of each version.',
    unit: 'reqps',
    queries: [
      {
        expression: top(10, sum(rate(ROUTER_METRICS.requests, SELECTED), 'application', 'version')),
        legend: '{{application}} {{version}}',
      },
    ],
  }),
  graph({
    title: 'Requests that failed',
    description:
      'Requests per second with status 5xx, or whose answer was cut, by service and version. A client that leaves early also cuts an answer.',
    unit: 'reqps',
    queries: [
      {
        expression: sum(rate(ROUTER_METRICS.requests, { ...SELECTED, status: like('5xx|cut') }), 'application', 'version', 'status'),
        legend: '{{application}} {{version}} {{status}}',
      },
    ],
  }),
  graph({
    title: 'Time of a request, 99th percentile',
    description:
      'Time from the headers of a request to the end of its answer, for the ten slowest services. Long polls and streams take long.',
    unit: 's',
    queries: [
      {
        expression: top(10, quantile(0.99, ROUTER_METRICS.requestSeconds, ['application', 'service'], SELECTED)),
        legend: '{{application}} {{service}}',
      },
    ],
  }),
  graph({
    title: 'Requests under way and retries',
    description:
      'Requests and WebSockets that instances are handling, and retries per second on another instance. If the first keeps rising, a service is too slow for its requests.',
    unit: 'short',
    queries: [
      { expression: sum(series(ROUTER_METRICS.underWay, SELECTED), 'application'), legend: '{{application}} under way' },
      { expression: sum(rate(ROUTER_METRICS.retries, SELECTED), 'application'), legend: '{{application}} retries' },
    ],
  }),
];
