import { and, eq } from 'drizzle-orm';
import { hasCode, messageOf } from '../../../base/errors.ts';
import { KuafuError } from '../../../kuafu/contract.ts';
import { rollouts } from '../../tables.ts';
import type { MasterContext } from '../context.ts';
import { endRollout } from './end-rollout.ts';

export interface RolloutRun {
  workflowId: string;
  runId: string;
}

/**
 * Records a rollout as failed if its workflow was terminated or timed out, and so could not unlock its application. @returns false if the workflow is
 * still running. Errors: Unavailable, if Temporal cannot tell.
 */
export async function endIfDead(context: MasterContext, application: string, { workflowId, runId }: RolloutRun): Promise<boolean> {
  const running = await context.workflows.isRunning(workflowId, runId).catch((error) => {
    throw new KuafuError('Unavailable', `Temporal could not tell whether ${workflowId} is running: ${messageOf(error)}`, { cause: error });
  });
  if (running) return false;
  context.log.warn({ application, workflowId, runId }, 'rollout.holder_gone');
  await endRollout(context, { workflowId, runId, state: 'failed', reason: 'its workflow was terminated or timed out' });
  return true;
}

/** Runs `work`, and retries it once if it was blocked by a rollout that turns out to be dead. */
export async function retryAfterDeadRollout<T>(context: MasterContext, application: string, work: () => Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (error) {
    if (!hasCode(error, 'RolloutInProgress')) throw error;
    const [holder] = await context.db
      .select({ workflowId: rollouts.workflowId, runId: rollouts.runId })
      .from(rollouts)
      .where(and(eq(rollouts.application, application), eq(rollouts.state, 'running')));
    if (!holder || !(await endIfDead(context, application, holder))) throw error;
    return await work();
  }
}
