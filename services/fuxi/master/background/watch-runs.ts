/** A terminated workflow cancels nothing. So FuxiMaster waits for the end of each one that wants containers, takes them back, and tells their nodes. */
import { pause } from '../../../base/pause.ts';
import type { WorkflowPort } from '../../contract.ts';
import type { Requester, TaskMasterRun } from '../../core/pool/state.ts';

/** Most jobs have returned their containers by then, and need no poll. */
const DELAY_MS = 1_000;
/** Temporal allows 1,200 such polls, which its users need too. The other workflows are left to heartbeats and to sweep.ts. */
const RUNS_MAX = 500;

/** @returns a function to call after each exchange */
export function watchRuns(
  workflows: WorkflowPort,
  onEnded: (run: TaskMasterRun) => void,
  signal: AbortSignal,
): (requester: Requester) => void {
  const watched = new Map<string, Set<Requester>>();
  const watch = async ({ taskWorkflowId, taskRunId }: TaskMasterRun, requesters: Set<Requester>): Promise<void> => {
    watched.set(taskRunId, requesters);
    await pause(DELAY_MS, signal);
    while (!signal.aborted && [...requesters].some(({ want }) => want > 0)) {
      if (await workflows.pollEnd(taskWorkflowId, taskRunId, signal).catch(() => pause(DELAY_MS, signal).then(() => false))) {
        onEnded({ taskWorkflowId, taskRunId });
        break;
      }
    }
    watched.delete(taskRunId);
  };
  return (requester) => {
    if (!watched.get(requester.taskRunId)?.add(requester) && watched.size < RUNS_MAX) void watch(requester, new Set([requester]));
  };
}
