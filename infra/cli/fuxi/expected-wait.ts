import type { Client } from '@temporalio/client';
import type { JobProgress, TaskProgress } from '../../../services/fuxi/contract.ts';
import type { Explanation } from '../../../services/fuxi/groups-contract.ts';
import { queryProgress } from '../../temporal/follow-workflow.ts';

/** Asks the jobs before a request how far they are. @returns when it gets its next container; undefined if none of them can tell yet */
export async function expectedWait(client: Client, explanation: Explanation): Promise<number | undefined> {
  const { before = [], beforeCount = 0, containers = 0 } = explanation;
  return expectedWaitMs(await Promise.all(before.map((each) => timeLeft(client, each))), beforeCount, containers);
}

/** The work of those that can't tell counts as the average of the others. */
export function expectedWaitMs(left: readonly (number | undefined)[], count: number, containers: number): number | undefined {
  const known = left.filter((ms) => ms !== undefined);
  if (known.length === 0 || containers === 0) return undefined;
  const average = known.reduce((sum, ms) => sum + ms, 0) / known.length;
  return Math.round((average * count) / containers);
}

async function timeLeft(client: Client, { taskWorkflowId, task }: { taskWorkflowId: string; task?: string | undefined }) {
  const progress = await queryProgress<JobProgress | TaskProgress>(client.workflow.getHandle(taskWorkflowId));
  const own = progress && 'tasks' in progress ? progress.tasks[task ?? ''] : progress;
  return own && timeLeftMs(own);
}

/** How long the rest of a task takes in one container. Running instances count as half done. */
export function timeLeftMs({ instances, done, running, attemptMs }: TaskProgress): number | undefined {
  return done > 0 ? (instances - done - running / 2) * (attemptMs / done) : undefined;
}
