import { BALANCER_METRICS as BALANCER } from '../../services/balancer/metrics.ts';
import { HOSTS_METRICS as HOSTS } from '../../services/hosts/metrics.ts';
import { POSTGRES_METRICS as POSTGRES } from '../../services/postgres/metrics.ts';
import { max, min, series } from '../promql.ts';
import type { AlertGroup } from './alert.ts';

/** Alerts of a cluster of hosts. Other clusters lack these metrics. */
export const hostsAlerts: AlertGroup = {
  name: 'feitian-hosts',
  alerts: [
    {
      name: 'HostDown',
      expression: `${max(series(HOSTS.up), 'node')} == 0`,
      for: '30s',
      severity: 'critical',
      summary: 'The host {{ $labels.node }} is down',
      description:
        'Its agent answers no control host. The others take over its work. `feitian status` says whether the cluster survives another failure.',
    },
    {
      name: 'HostTroubled',
      expression: `${min(series(HOSTS.troubled), 'node')} == 1`,
      for: '10m',
      severity: 'warning',
      summary: 'The host {{ $labels.node }} does not run as planned',
      description:
        'A process does not start, its keys are not renewed, its clock is wrong or its disk is full. `feitian status` names the problem.',
    },
    {
      name: 'RedundancyLost',
      expression: `${max(series(HOSTS.survives))} < ${max(series(HOSTS.survivesWanted))}`,
      for: '5m',
      severity: 'warning',
      summary: 'The cluster survives the loss of only {{ $value }} more hosts',
      description:
        'A host, a control role, a synchronous standby or replicas of chunks are missing, or their state is unknown. Stop no other host until this ends.',
    },
    {
      name: 'PostgresWithoutPrimary',
      expression: `${max(series(HOSTS.primary))} == 0`,
      for: '1m',
      severity: 'critical',
      summary: "The cluster's Postgres has no primary",
      description:
        'Temporal and the metadata of files and tables are unavailable. A failover needs a majority in Nuwa and a synchronous standby.',
    },
    {
      name: 'PostgresStandbyMissing',
      expression: `${max(series(HOSTS.primary), 'node')} == 0 unless ${max(series(HOSTS.synchronous), 'node')} and on () ${max(series(HOSTS.primary))} == 1`,
      for: '5m',
      severity: 'warning',
      summary: 'Postgres on {{ $labels.node }} does not follow the primary',
      description: 'This control host has no current copy of the database. With too few standbys, commits wait.',
    },
    {
      name: 'PostgresStandbyLags',
      expression: `${max(series(POSTGRES.lagBytes), 'standby')} > ${256 * 2 ** 20}`,
      for: '5m',
      severity: 'warning',
      summary: 'Postgres on {{ $labels.standby }} is {{ $value | humanize1024 }}B of WAL behind',
      description: 'The standby replays more slowly than the primary writes. A failover to it takes longer.',
    },
    {
      name: 'PostgresConnectionsFull',
      expression: `${max(series(POSTGRES.connectionsShare))} > 0.9`,
      for: '2m',
      severity: 'warning',
      summary: "The cluster's Postgres uses {{ $value | humanizePercentage }} of its connections",
      description: 'At the limit, roles and Temporal servers cannot open connections, and their requests fail.',
    },
    {
      name: 'TemporalServerDown',
      expression: `${max(series(HOSTS.temporalUp), 'node')} == 0`,
      for: '2m',
      severity: 'warning',
      summary: 'The Temporal server on {{ $labels.node }} is down',
      description: 'It fails its health check. The other servers take over its shards and its clients.',
    },
    {
      name: 'TemporalDown',
      expression: `${max(series(HOSTS.temporalUp))} == 0`,
      for: '1m',
      severity: 'critical',
      summary: 'No Temporal server is healthy',
      description: 'No job, schedule or rollout starts or goes on. They continue when a server is back.',
    },
    {
      name: 'BalancerWithoutServer',
      expression: `${max(series(BALANCER.noTarget), 'node', 'service')} == 1`,
      for: '2m',
      severity: 'critical',
      summary: '{{ $labels.node }} reaches no server of {{ $labels.service }}',
      description: 'Roles or programs on this host need the service, but its balancer finds no healthy server.',
    },
  ],
};
