import { NUWA_METRICS } from '../../services/nuwa/metrics.ts';
import { PROMETHEUS_METRICS } from '../external-metrics.ts';
import { max, orZero, series, sum } from '../promql.ts';
import type { AlertGroup } from './alert.ts';

/** A healthy follower is only a few entries behind. One that is this far behind after a busy minute can't keep up. */
const LAG_ENTRIES_MAX = 10_000;

/** The Prometheus of a starting host or local cluster has no targets until Shennong runs. */
const IS_STARTING = `absent(${series(NUWA_METRICS.leader)}) and on () time() - ${series(PROMETHEUS_METRICS.startSeconds, { job: 'host-prometheus' })} < 600`;

export const nuwaAlerts: AlertGroup = {
  name: 'feitian-nuwa',
  alerts: [
    {
      name: 'NuwaWithoutLeader',
      // If no Nuwa server answers, the query has no result. `orZero` makes that a 0, which fires too.
      expression: `(${orZero(sum(series(NUWA_METRICS.leader)))}) == 0 unless (${IS_STARTING})`,
      for: '30s',
      severity: 'critical',
      summary: 'Nuwa has no leader',
      description:
        'To elect a leader, more than half of the servers must reach each other. Running processes continue with what they know, but no process can register, find new services or take a lock. Sessions do not expire meanwhile.',
    },
    {
      name: 'NuwaServerDown',
      // Reported by the leader, so it also covers servers whose own metrics can't be read.
      expression: `${max(series(NUWA_METRICS.peerActive), 'peer')} == 0`,
      // A restart takes less time.
      for: '1m',
      severity: 'warning',
      summary: 'Nuwa server {{ $labels.peer }} does not answer the leader',
      description:
        'The group works as long as more than half of its servers are up, and clients have moved to these. A group of three stops if another server fails.',
    },
    {
      name: 'NuwaUnwritable',
      expression: `${series(NUWA_METRICS.writable)} == 0`,
      for: '0s',
      severity: 'critical',
      summary: 'The Nuwa server at {{ $labels.instance }} cannot write its log',
      description:
        'A write or a sync failed, so the contents of its disk are uncertain. It has left the group until it is restarted. The other servers continue without it.',
    },
    {
      name: 'NuwaSnapshotsFail',
      // There is one attempt per minute. A short lack of disk space may make one fail, but not several in a row.
      expression: `${series(NUWA_METRICS.snapshotFailures)} >= 3`,
      for: '0s',
      severity: 'warning',
      summary: 'The Nuwa server at {{ $labels.instance }} cannot make snapshots',
      description:
        'Without snapshots its log grows with every change, on its disk and in its memory. When the disk is full, it can no longer write.',
    },
    {
      name: 'NuwaFollowerLags',
      expression: `${max(series(NUWA_METRICS.peerLag), 'peer')} > ${LAG_ENTRIES_MAX} and ${max(series(NUWA_METRICS.peerActive), 'peer')} == 1`,
      for: '2m',
      severity: 'warning',
      summary: 'Nuwa server {{ $labels.peer }} is {{ $value }} entries behind',
      description:
        'It answers, but cannot keep up: its clients get old data, and it cannot replace another server that fails. A server that was restarted catches up before this alert fires.',
    },
  ],
};
