import { type Dashboard, RowBuilder } from '@grafana/grafana-foundation-sdk/dashboard';
import { BALANCER_METRICS as BALANCER } from '../services/balancer/metrics.ts';
import { COMPUTE_METRICS as COMPUTE, HOSTS_METRICS as HOSTS } from '../services/hosts/metrics.ts';
import { POSTGRES_METRICS as POSTGRES } from '../services/postgres/metrics.ts';
import { createDashboard, type DashboardSettings } from './board.ts';
import { TEMPORAL_SERVER_METRICS as TEMPORAL, TEMPORAL_SCRAPE_INTERVAL } from './external-metrics.ts';
import { graph, stat } from './panels.ts';
import { type Metric, max, quantile, rate, series, sum } from './promql.ts';

const byHost = (metric: Metric, suffix = '') => ({ expression: max(series(metric), 'node'), legend: `{{node}}${suffix}` });

/** A cluster of hosts: its redundancy, and its own Postgres and Temporal servers. */
export function hostsDashboard(settings: DashboardSettings): Dashboard {
  return createDashboard('hosts', 'Hosts', 'Redundancy, Postgres and Temporal of a cluster that `feitian init` has made.', settings, {
    panels: [
      stat({
        title: 'Hosts that may fail',
        description: 'How many more hosts may fail at once. `feitian status` says why.',
        unit: 'short',
        expression: max(series(HOSTS.survives)),
      }),
      stat({
        title: 'Hosts down',
        description: 'Hosts whose agent does not answer.',
        unit: 'short',
        limits: { red: 1 },
        expression: sum(`1 - ${max(series(HOSTS.up), 'node')}`),
      }),
      new RowBuilder('Hosts'),
      graph({
        title: 'Redundancy',
        description: 'How many hosts may fail now, and how many when all is well.',
        unit: 'short',
        queries: [
          { expression: max(series(HOSTS.survives)), legend: 'now' },
          { expression: max(series(HOSTS.survivesWanted)), legend: 'wanted' },
        ],
      }),
      graph({
        title: 'State of hosts',
        description: '1 while a host answers, and 1 while it has a problem.',
        unit: 'short',
        queries: [byHost(HOSTS.up, ' up'), byHost(HOSTS.troubled, ' troubled')],
      }),
      new RowBuilder('Compute hosts'),
      graph({
        title: 'Compute hosts by state',
        description: 'An absent host is forgotten after ten minutes. If hosts stay in `starting`, `feitian status` says why.',
        unit: 'short',
        queries: [{ expression: max(series(HOSTS.compute), 'state'), legend: '{{state}}' }],
      }),
      graph({
        title: 'Compute hosts that come and go',
        description: 'Changes per second. Most refusals are for an expired or revoked token, or for a wrong clock.',
        unit: 'ops',
        queries: [{ expression: sum(rate(COMPUTE.changes), 'change'), legend: '{{change}}' }],
      }),
      new RowBuilder('Postgres'),
      graph({
        title: 'Primary and synchronous standbys',
        description: 'Only a synchronous standby can take over. A change of the primary is a failover or a switchover.',
        unit: 'short',
        queries: [byHost(HOSTS.primary, ' primary'), byHost(HOSTS.synchronous, ' synchronous')],
      }),
      graph({
        title: 'Replication lag',
        description: 'WAL that a standby has not replayed. A large lag makes a failover slow.',
        unit: 'bytes',
        queries: [{ expression: max(series(POSTGRES.lagBytes), 'standby'), legend: '{{standby}}' }],
      }),
      graph({
        title: 'Transactions',
        description: 'Transactions per second, also those that only read.',
        unit: 'ops',
        queries: [{ expression: sum(rate(POSTGRES.transactions), 'node'), legend: '{{node}}' }],
      }),
      graph({
        title: 'Connections',
        description: 'Share of max_connections. At 100 %, roles and Temporal are refused.',
        unit: 'percentunit',
        limits: { red: 1 },
        queries: [byHost(POSTGRES.connectionsShare)],
      }),
      graph({
        title: 'Instances',
        description: 'What the instances report themselves. There should be one primary, and all standbys should stream.',
        unit: 'short',
        queries: [
          { expression: sum(series(POSTGRES.primary)), legend: 'primaries' },
          { expression: max(series(POSTGRES.standbys)), legend: 'standbys' },
          { expression: max(series(POSTGRES.standbysWanted)), legend: 'standbys wanted' },
        ],
      }),
      graph({
        title: 'Waiting commits',
        description: 'Commits that wait for a standby. Many mean that the standbys are slow or gone.',
        unit: 'short',
        queries: [byHost(POSTGRES.waitingCommits)],
      }),
      new RowBuilder('Temporal'),
      graph({
        title: 'Servers',
        description: '1 while the server of a control host passes its health check.',
        unit: 'short',
        queries: [byHost(HOSTS.temporalUp)],
      }),
      graph({
        title: 'Requests by server',
        description: 'Calls per second to the history service. The servers share the shards, so their load should be similar.',
        unit: 'reqps',
        minStep: TEMPORAL_SCRAPE_INTERVAL,
        queries: [{ expression: sum(rate(TEMPORAL.requests, { service_name: 'history' }), 'node'), legend: '{{node}}' }],
      }),
      graph({
        title: 'Database latency by server, 99th percentile',
        description: 'If all servers are slow, Postgres is. If one is, check its host and its network.',
        unit: 's',
        minStep: TEMPORAL_SCRAPE_INTERVAL,
        queries: [{ expression: quantile(0.99, TEMPORAL.databaseLatencySeconds, ['node']), legend: '{{node}}' }],
      }),
      graph({
        title: 'History shards',
        description: 'Shards that each server owns. While their sum is lower than usual, some workflows wait.',
        unit: 'short',
        queries: [byHost(TEMPORAL.shards)],
      }),
      new RowBuilder('Balancers'),
      graph({
        title: 'Balanced connections',
        description: 'Open connections by service and server. All those to Postgres go to the primary.',
        unit: 'short',
        queries: [{ expression: sum(series(BALANCER.connections), 'service', 'server'), legend: '{{service}} {{server}}' }],
      }),
      graph({
        title: 'Services without a server',
        description: 'Hosts that have clients of a service, and reach none of its servers.',
        unit: 'short',
        queries: [{ expression: sum(series(BALANCER.noTarget), 'service'), legend: '{{service}}' }],
      }),
      graph({
        title: 'Cut connections',
        description: 'Connections per second that were cut, because their server failed or is no longer the primary.',
        unit: 'ops',
        queries: [{ expression: sum(rate(BALANCER.cut), 'service', 'reason'), legend: '{{service}} {{reason}}' }],
      }),
    ],
  });
}
