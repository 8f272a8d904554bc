import type { AlertCase } from './alert-cases.ts';

/** Two control hosts report each value for 15 minutes. A key is `metric` or `metric host`. */
const reported = (values: Record<string, number>): AlertCase['series'] =>
  Object.fromEntries(
    Object.entries(values).flatMap(([key, value]) => {
      const [metric, node] = key.split(' ');
      return ['h1', 'h2'].map((agent) => [`feitian_${metric}{instance="${agent}:1", node="${node ?? agent}"}`, `${value}x60`]);
    }),
  );

const casesOf = (
  alert: string,
  labels: Record<string, string>,
  firing: Record<string, number>,
  silent: Record<string, number>,
): AlertCase[] => [
  { alert, title: 'fires once, although several agents report it', series: reported(firing), at: '15m', fires: [labels] },
  { alert, title: `is silent for ${JSON.stringify(silent)}`, series: reported(silent), at: '15m', fires: [] },
];

const STARTED = { 'process_start_time_seconds{job="host-prometheus"}': '0x60' };
const H3 = { node: 'h3' };

export const HOSTS_ALERT_CASES: readonly AlertCase[] = [
  { alert: 'NuwaWithoutLeader', title: 'is silent while a host starts', series: STARTED, at: '5m', fires: [] },
  { alert: 'NuwaWithoutLeader', title: 'fires if a host finds no Nuwa for ten minutes', series: STARTED, at: '11m', fires: [{}] },
  {
    alert: 'ProcessHangs',
    title: 'is silent on a frozen host',
    series: { 'feitian_process_hangs{role="agent", host="h3"}': '1x60', 'feitian_process_hangs{role="gate", host="h3"}': '1x60' },
    at: '5m',
    fires: [],
  },
  ...casesOf('HostDown', H3, { 'host_up h1': 1, 'host_up h3': 0 }, { 'host_up h3': 1 }),
  ...casesOf('HostTroubled', H3, { 'host_troubled h3': 1 }, { 'host_troubled h3': 0 }),
  ...casesOf('RedundancyLost', {}, { hosts_survives: 0, hosts_survives_wanted: 1 }, { hosts_survives: 0, hosts_survives_wanted: 0 }),
  ...casesOf(
    'PostgresWithoutPrimary',
    {},
    { 'host_postgres_primary h3': 0 },
    { 'host_postgres_primary h1': 1, 'host_postgres_primary h3': 0 },
  ),
  ...casesOf(
    'PostgresStandbyMissing',
    H3,
    { 'host_postgres_primary h1': 1, 'host_postgres_primary h2': 0, 'host_postgres_primary h3': 0, 'host_postgres_synchronous h2': 0 },
    { 'host_postgres_primary h3': 0 },
  ),
  ...casesOf('PostgresStandbyLags', {}, { postgres_lag_bytes: 3e8 }, { postgres_lag_bytes: 2e8 }),
  ...casesOf('PostgresConnectionsFull', {}, { postgres_connections_share: 0.95 }, { postgres_connections_share: 0.6 }),
  ...casesOf('TemporalServerDown', H3, { 'temporal_server_up h1': 1, 'temporal_server_up h3': 0 }, { 'temporal_server_up h3': 1 }),
  ...casesOf('BalancerWithoutServer', H3, { 'balancer_no_target h3': 1 }, { 'balancer_no_target h3': 0 }),
  ...casesOf('TemporalDown', {}, { 'temporal_server_up h3': 0 }, { 'temporal_server_up h1': 1, 'temporal_server_up h3': 0 }),
];
