import type { ProcessStatus } from '../supervisor/supervisor.ts';
/** Messages from a launcher to the process that started it, until the cluster is ready or its start has failed. */
export type LauncherEvent =
  /** A step is done, or was skipped because something optional is missing (`leftOut`). */
  | { kind: 'step'; step: string; ms: number; detail?: string; leftOut?: true }
  | { kind: 'ready' }
  /** Another launcher already runs in this directory. */
  | { kind: 'occupied' }
  | { kind: 'failed'; step: string; reason: string; log?: string; tail?: string };

export type Step = Extract<LauncherEvent, { kind: 'step' }>;

export interface ClusterStatus {
  /**
   * `unsupervised`: the launcher is dead, but the other processes still run. `elsewhere`: `cluster.json` was written by hand, and the processes run
   * on other hosts or under another supervisor.
   */
  state: 'starting' | 'ready' | 'stopping' | 'unsupervised' | 'elsewhere';
  launcherPid: number;
  /** The version of Feitian that the launcher runs, its program, and the build of that program. */
  version: string;
  program: string;
  build?: string;
  processes: ProcessStatus[];
}

/** The first step of a launcher that adopts the processes of a dead one. */
export const TAKE_OVER_STEP = 'take over';
