import type { Client } from '@temporalio/client';
import type { Explanation } from '../../../services/fuxi/groups-contract.ts';
import type { JobProgress, TaskProgress } from '../../../services/fuxi/progress-contract.ts';
import { queryProgress } from '../../temporal/follow-workflow.ts';

/** For `feitian fuxi why`: estimates the wait (ms) for a container from the tasks ahead in the queue (`before`). Undefined if none has an estimate. */
export async function expectedWait(client: Client, explanation: Explanation): Promise<number | undefined> {
  const { before = [], beforeCount = 0, containers = 0 } = explanation;
  return expectedWaitMs(await Promise.all(before.map((each) => timeLeft(client, each))), beforeCount, containers);
}

/** Divides the remaining work of `count` tasks by the number of containers. Tasks without an estimate count as average. */
export function expectedWaitMs(remainingMs: readonly (number | undefined)[], count: number, containers: number): number | undefined {
  const known = remainingMs.filter((ms) => ms !== undefined);
  if (known.length === 0 || containers === 0) return undefined;
  const average = known.reduce((sum, ms) => sum + ms, 0) / known.length;
  return Math.round((average * count) / containers);
}

async function timeLeft(client: Client, { taskWorkflowId, task }: { taskWorkflowId: string; task?: string | undefined }) {
  const progress = await queryProgress<JobProgress | TaskProgress>(client.workflow.getHandle(taskWorkflowId));
  const taskProgress = progress && 'tasks' in progress ? progress.tasks[task ?? ''] : progress;
  // A later task has inherited the container of a finished one.
  return taskProgress && taskProgress.finishedAtMs === undefined ? timeLeftMs(taskProgress) : undefined;
}

/** Estimates how long the rest of a task would take in one container. Running instances count as half done. */
export function timeLeftMs({ instances, done, running, attemptMs }: TaskProgress): number | undefined {
  return done > 0 ? (instances - done - running / 2) * (attemptMs / done) : undefined;
}
