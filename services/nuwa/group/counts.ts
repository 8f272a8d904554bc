import { DurationHistogram } from '../../base/durations.ts';

/** The counters of one Nuwa server, in plain fields. report-metrics.ts turns them into metrics. */
export class GroupCounts {
  /** Changes and linearizable reads from this server's clients. */
  proposals = 0;
  reads = 0;
  /** Reads and changes that could not be answered. */
  unanswered = 0;
  /** `led`: how often this server became the leader. `leaderChanges`: how often it lost its leader or followed another one. */
  led = 0;
  leaderChanges = 0;
  peersLost = 0;
  /** Time from a change to its reply, and time that writes take to reach the disk. */
  readonly commit = new DurationHistogram();
  readonly sync = new DurationHistogram();
}
