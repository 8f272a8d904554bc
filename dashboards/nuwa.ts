import type { Dashboard } from '@grafana/grafana-foundation-sdk/dashboard';
import { NUWA_METRICS } from '../services/nuwa/metrics.ts';
import { createDashboard, type DashboardSettings } from './board.ts';
import { graph, stat } from './panels.ts';
import { max, orZero, quantile, rate, series, sum } from './promql.ts';

/** Dashboard of Nuwa's Raft group: its leader, whether the other servers keep up, and the load from clients. */
export function nuwaDashboard(settings: DashboardSettings): Dashboard {
  return createDashboard('nuwa', 'Nuwa', 'The coordination service: its servers, sessions and data.', settings, {
    panels: [
      stat({
        title: 'Leader',
        description:
          'Whether the group has a leader. Without one no data can be changed, and processes cannot register or find new services.',
        unit: 'short',
        limits: { orange: 1, red: 0.5 },
        valueTexts: { 0: 'none', 1: 'elected' },
        expression: orZero(sum(series(NUWA_METRICS.leader))),
      }),
      stat({
        title: 'Members that answer',
        description: 'Share of the other members that answer the leader. If only half of the group is left, the next failure stops it.',
        unit: 'percentunit',
        limits: { orange: 0.99, red: 0.5 },
        expression: `avg (${series(NUWA_METRICS.peerActive)})`,
      }),
      stat({
        title: 'Servers that cannot write',
        description: 'Servers whose disk failed or is full. They leave the group until they are restarted.',
        unit: 'short',
        limits: { red: 1 },
        expression: sum(`1 - ${series(NUWA_METRICS.writable)}`),
      }),
      stat({
        title: 'Term',
        description: 'Increases with each election. If it keeps rising, servers do not get messages from each other in time.',
        unit: 'none',
        expression: max(series(NUWA_METRICS.term)),
      }),
      stat({
        title: 'Sessions',
        description: 'Live sessions: about two for each process.',
        unit: 'short',
        expression: max(series(NUWA_METRICS.sessions)),
      }),
      stat({
        title: 'Nodes of the tree',
        description: 'Nodes in the data tree: values and directories.',
        unit: 'short',
        expression: max(series(NUWA_METRICS.nodes)),
      }),
      graph({
        title: 'Who leads',
        description:
          '1 for the leader, 0 for the others. Two servers at 1 for more than a few seconds: one of them is disconnected and has not noticed yet.',
        unit: 'short',
        queries: [{ expression: series(NUWA_METRICS.leader), legend: '{{instance}}' }],
      }),
      graph({
        title: 'Elections',
        description: 'Per second: servers that became leader, servers that changed their leader, and lost connections between servers.',
        unit: 'ops',
        queries: [
          { expression: sum(rate(NUWA_METRICS.elections)), legend: 'became leader' },
          { expression: sum(rate(NUWA_METRICS.leaderChanges)), legend: 'changed leader' },
          { expression: sum(rate(NUWA_METRICS.peersLost)), legend: 'connections lost' },
        ],
      }),
      graph({
        title: 'Servers that know of a leader',
        description: 'If it is lower than the number of servers, one is disconnected, or an election is running.',
        unit: 'short',
        queries: [
          { expression: sum(series(NUWA_METRICS.hasLeader)), legend: 'know a leader' },
          { expression: max(sum(series(NUWA_METRICS.members), 'instance', 'part'), 'part'), legend: 'members: {{part}}' },
        ],
      }),
      graph({
        title: 'Changes and reads',
        description: 'Requests of clients per second. An idle cluster is near zero, because keeping sessions alive writes nothing.',
        unit: 'ops',
        queries: [
          { expression: sum(rate(NUWA_METRICS.proposals)), legend: 'changes requested' },
          { expression: sum(rate(NUWA_METRICS.commits)), legend: 'changes answered' },
          { expression: sum(rate(NUWA_METRICS.reads)), legend: 'linearizable reads' },
          { expression: sum(rate(NUWA_METRICS.unanswered)), legend: 'not answered by the group' },
        ],
      }),
      graph({
        title: 'Time of a commit',
        description:
          'Time until a change is committed and applied. Above 0.1 s, the disks or the network are slow, which delays all registrations.',
        unit: 's',
        limits: { orange: 0.1, red: 1 },
        queries: [
          { expression: quantile(0.5, NUWA_METRICS.commitSeconds), legend: 'median' },
          { expression: quantile(0.99, NUWA_METRICS.commitSeconds), legend: '99th percentile' },
        ],
      }),
      graph({
        title: 'Time of a sync, 99th percentile',
        description: 'Time to write log entries to disk. If one server is far above the others, its disk is slow.',
        unit: 's',
        limits: { orange: 0.05, red: 0.5 },
        queries: [{ expression: quantile(0.99, NUWA_METRICS.syncSeconds, ['instance']), legend: '{{instance}}' }],
      }),
      graph({
        title: 'Followers behind the leader',
        description: 'Log entries that a member has not confirmed yet. If the number grows, the member is too slow or down.',
        unit: 'short',
        queries: [{ expression: max(series(NUWA_METRICS.peerLag), 'peer'), legend: '{{peer}}' }],
      }),
      graph({
        title: 'Applied behind committed',
        description: 'Entries that are committed but not applied yet, by server. If the number grows, the server lacks CPU time.',
        unit: 'short',
        queries: [{ expression: `${series(NUWA_METRICS.commitIndex)} - ${series(NUWA_METRICS.appliedIndex)}`, legend: '{{instance}}' }],
      }),
      graph({
        title: 'Entries in a second',
        description: 'New log entries per second. One entry can contain many changes. Elections and changes of members add entries too.',
        unit: 'ops',
        queries: [{ expression: max(`deriv(${series(NUWA_METRICS.lastIndex)}[1m])`), legend: 'entries' }],
      }),
      graph({
        title: 'Log and snapshot',
        description:
          'Size of the newest snapshot, and of the log since then, which must be applied after a restart. The log shrinks with each snapshot.',
        unit: 'bytes',
        queries: [
          { expression: series(NUWA_METRICS.logBytes), legend: 'log, {{instance}}' },
          { expression: series(NUWA_METRICS.snapshotBytes), legend: 'snapshot, {{instance}}' },
        ],
      }),
      graph({
        title: 'Entries since the snapshot',
        description:
          'Log entries that are not in a snapshot yet. The number drops with each snapshot. If it never drops, snapshots fail, which causes an alert.',
        unit: 'short',
        queries: [{ expression: `${series(NUWA_METRICS.appliedIndex)} - ${series(NUWA_METRICS.snapshotIndex)}`, legend: '{{instance}}' }],
      }),
      graph({
        title: 'Snapshots that failed',
        description:
          'Failed attempts since the last success, with one attempt per minute. Not made: the log of that server keeps growing. Not fetched: the server is behind and cannot get a snapshot from the leader.',
        unit: 'short',
        queries: [
          { expression: series(NUWA_METRICS.snapshotFailures), legend: 'not made, {{instance}}' },
          { expression: series(NUWA_METRICS.snapshotFetchFailures), legend: 'not fetched, {{instance}}' },
        ],
      }),
      graph({
        title: 'Sessions and watches',
        description:
          'Number of sessions and watches. A small drop means that a process has ended. A large one means a problem with the network or with Nuwa.',
        unit: 'short',
        queries: [
          { expression: max(series(NUWA_METRICS.sessions)), legend: 'sessions' },
          { expression: sum(series(NUWA_METRICS.watches)), legend: 'watches' },
        ],
      }),
      graph({
        title: 'Sessions that expired',
        description: 'Sessions that expire per second, because their process was killed, hangs, or is disconnected.',
        unit: 'ops',
        queries: [{ expression: sum(rate(NUWA_METRICS.sessionsExpired)), legend: 'expired' }],
      }),
      graph({
        title: 'Changes of the tree',
        description: 'Increase of the revision per second, by server. If two servers differ a lot, one of them is behind.',
        unit: 'ops',
        queries: [{ expression: `deriv(${series(NUWA_METRICS.revision)}[1m])`, legend: '{{instance}}' }],
      }),
    ],
  });
}
