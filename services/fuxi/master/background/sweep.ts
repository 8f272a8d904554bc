import { startLoop } from '../../../base/loop.ts';
import type { TaskMasterRun } from '../../core/pool/state.ts';
import { runsWithTaskMasters } from '../task-masters.ts';
import type { RecoverOptions } from './recover.ts';

export interface SweepOptions extends Omit<RecoverOptions, 'random'> {
  intervalMs: number;
}

/** A terminated TaskMaster can't release its containers, so they may stay idle for this long. Each sweep costs one list request to Temporal. */
export const SWEEP_INTERVAL_MS = 30_000;

/**
 * Periodically compares the TaskMasters that FuxiMaster knows with Temporal's list of running workflows. That list lags, so a difference proves
 * nothing: a workflow in only one of the two gets the signal `resync`. It then reports its containers, or turns out to have ended.
 */
export function sweep({ master, workflows, ...timing }: SweepOptions): Promise<void> {
  const round = async (): Promise<void> => {
    if (master.pool.recovering) return;
    const running = new Map((await runsWithTaskMasters(workflows)).map((run) => [runKey(run), run]));
    const known = new Map([...master.pool.requesters.values()].map((requester) => [runKey(requester), requester]));
    const doubtful = [...known, ...running].filter(([key]) => !(known.has(key) && running.has(key))).map(([, run]) => run);
    await Promise.all(doubtful.map((run) => master.resync(run)));
  };
  return startLoop({ name: 'sweep', ...timing, round }).ended;
}

const runKey = ({ taskWorkflowId, taskRunId }: TaskMasterRun): string => `${taskWorkflowId} ${taskRunId}`;
