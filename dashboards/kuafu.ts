import type { Dashboard } from '@grafana/grafana-foundation-sdk/dashboard';
import { KUAFU_METRICS } from '../services/kuafu/metrics.ts';
import { createDashboard, type DashboardSettings, labelVariable } from './board.ts';
import { graph, stat } from './panels.ts';
import { like, not, quantile, rate, series, sum, top } from './promql.ts';

const SELECTED = { role: like('$role') };

/** Dashboard of the RPC calls between processes. "Credit" is the flow-control window of a stream; "breakers" are circuit breakers. */
export function kuafuDashboard(settings: DashboardSettings): Dashboard {
  return createDashboard('kuafu', 'Kuafu', 'Calls between processes.', settings, {
    choices: [labelVariable('role', 'role', KUAFU_METRICS.connections)],
    panels: [
      stat({
        title: 'Calls',
        description: 'Calls per second, counted by the servers. Long polls are counted when they end.',
        unit: 'reqps',
        expression: sum(rate(KUAFU_METRICS.calls, { ...SELECTED, side: 'server' })),
      }).span(12),
      stat({
        title: 'Open connections',
        description: 'Open connections of clients. If there are far more than processes times services, connections are not reused.',
        unit: 'short',
        expression: sum(series(KUAFU_METRICS.connections, { ...SELECTED, side: 'client' })),
      }).span(12),
      graph({
        title: 'Calls by method',
        description: 'Calls per second of the ten most frequent methods, counted by the servers.',
        unit: 'reqps',
        queries: [
          {
            expression: top(10, sum(rate(KUAFU_METRICS.calls, { ...SELECTED, side: 'server' }), 'service', 'method')),
            legend: '{{service}}.{{method}}',
          },
        ],
      }),
      graph({
        title: 'Calls that failed',
        description: 'Calls that ended with a code other than OK, counted by the callers. UNAVAILABLE during a restart is normal.',
        unit: 'reqps',
        queries: [
          {
            expression: sum(rate(KUAFU_METRICS.calls, { ...SELECTED, side: 'client', code: not('OK') }), 'service', 'code'),
            legend: '{{service}} {{code}}',
          },
        ],
      }),
      graph({
        title: 'Calls that were refused',
        description:
          'Calls that servers rejected before running them, by method and code. PermissionDenied and Unauthenticated: the caller lacks permission. Overloaded: the server gets more calls than it can handle.',
        unit: 'reqps',
        queries: [
          {
            expression: top(10, sum(rate(KUAFU_METRICS.refused, SELECTED), 'service', 'method', 'code')),
            legend: '{{service}}.{{method}} {{code}}',
          },
        ],
      }),
      graph({
        title: 'Time of a call at the server, 99th percentile',
        description: 'Time from the request to the reply, for the ten slowest methods. Long polls wait on purpose.',
        unit: 's',
        queries: [
          {
            expression: top(10, quantile(0.99, KUAFU_METRICS.callSeconds, ['service', 'method'], { ...SELECTED, side: 'server' })),
            legend: '{{service}}.{{method}}',
          },
        ],
      }),
      graph({
        title: 'Time of a call at the caller, 99th percentile',
        description:
          'Includes retries and the network. If it is far above the time at the server, there are retries or overloaded processes.',
        unit: 's',
        queries: [
          {
            expression: top(10, quantile(0.99, KUAFU_METRICS.callSeconds, ['service', 'method'], { ...SELECTED, side: 'client' })),
            legend: '{{service}}.{{method}}',
          },
        ],
      }),
      graph({
        title: 'Calls under way',
        description: 'Calls that servers are handling now, by role. If it keeps rising, a server gets more calls than it can handle.',
        unit: 'short',
        queries: [{ expression: sum(series(KUAFU_METRICS.callsInFlight, SELECTED), 'role'), legend: '{{role}}' }],
      }),
      graph({
        title: 'Connections',
        description: 'Open connections by role. Each connection counts twice, at the client and at the server.',
        unit: 'short',
        queries: [{ expression: sum(series(KUAFU_METRICS.connections, SELECTED), 'role', 'side'), legend: '{{role}} {{side}}' }],
      }),
      graph({
        title: 'Bytes',
        description: 'Bytes sent and received per second, by role. Chunk servers send data that is read, and receive data that is written.',
        unit: 'Bps',
        queries: [{ expression: sum(rate(KUAFU_METRICS.bytes, SELECTED), 'role', 'direction'), legend: '{{role}} {{direction}}' }],
      }),
      graph({
        title: 'Bytes by method',
        description: 'Bytes per second in bodies and attachments, for the ten methods with the most traffic, counted by the servers.',
        unit: 'Bps',
        queries: [
          {
            expression: top(10, sum(rate(KUAFU_METRICS.methodBytes, { ...SELECTED, side: 'server' }), 'service', 'method', 'direction')),
            legend: '{{service}}.{{method}} {{direction}}',
          },
        ],
      }),
      graph({
        title: 'Messages of streams',
        description: 'Stream messages per second, by method, counted by the servers.',
        unit: 'cps',
        queries: [
          {
            expression: top(10, sum(rate(KUAFU_METRICS.streamMessages, { ...SELECTED, side: 'server' }), 'service', 'method', 'direction')),
            legend: '{{service}}.{{method}} {{direction}}',
          },
        ],
      }),
      graph({
        title: 'Senders that wait for credit',
        description: 'Streams whose sender must wait for a slower reader, and received bytes that are not read yet.',
        unit: 'short',
        queries: [
          { expression: sum(series(KUAFU_METRICS.creditWaiting, SELECTED), 'service', 'method'), legend: '{{service}}.{{method}} wait' },
          { expression: sum(series(KUAFU_METRICS.unreadBytes, SELECTED), 'role'), legend: '{{role}} unread bytes' },
        ],
      }),
      graph({
        title: 'Waiting for credit',
        description: 'Sends per second that had to wait, and the total waiting time per second.',
        unit: 'short',
        queries: [
          { expression: sum(rate(KUAFU_METRICS.creditWaits, SELECTED), 'service', 'method'), legend: '{{service}}.{{method}} waits' },
          {
            expression: sum(rate(KUAFU_METRICS.creditWaitSeconds, SELECTED), 'service', 'method'),
            legend: '{{service}}.{{method}} seconds',
          },
        ],
      }),
      graph({
        title: 'Breakers that opened',
        description:
          'How often per second clients stopped calling an instance for a while, because calls to it failed. Some during a restart are normal.',
        unit: 'cps',
        queries: [{ expression: sum(rate(KUAFU_METRICS.breakersOpened, SELECTED), 'role'), legend: '{{role}}' }],
      }),
    ],
  });
}
