/** Steps that RDS and ECS workflows share. Steps that run in parallel are not `async`: an extra microtask could reorder commands on replay. */
import { type ActivityOptions, CancellationScope, executeChild, proxyActivities, uuid4 } from '@temporalio/workflow';
import type { Activities } from '../../activities/index.ts';
import { type RolloutResult, rolloutWorkflowId } from '../../services/dayu/contract.ts';
import { activitiesOnNode, describeAgentFailure } from '../dayu/agent-requests.ts';
import { changeSummary } from './change-summary.ts';
import type { KeeperRun } from './run.ts';

const retry = { initialInterval: '200 milliseconds', maximumInterval: '3 seconds' } as const;

export const quickActivities = (options: ActivityOptions = {}) =>
  proxyActivities<Activities>({ startToCloseTimeout: '30 seconds', retry, ...options });

export const longActivities = (startToCloseTimeout: ActivityOptions['startToCloseTimeout'], maximumAttempts: number) =>
  proxyActivities<Activities>({
    startToCloseTimeout,
    heartbeatTimeout: '15 seconds',
    retry: { ...retry, maximumAttempts },
    cancellationType: 'WAIT_CANCELLATION_COMPLETED',
  });

/** Runs an activity that updates the record (desired state) of a database or guest. Not cancellable, so the workflow always learns the result. */
export function changeRecord<Input extends { change: object }, Output>(
  activity: { executeWithOptions(options: ActivityOptions, args: [Input]): Promise<Output> },
  input: NoInfer<Input>,
): Promise<Output> {
  const summary = changeSummary(input.change);
  return CancellationScope.nonCancellable(() => activity.executeWithOptions({ summary }, [input]));
}

/** Asks Dayu to start keepers. Call it in a non-cancellable scope: the next step needs the Dayu service's lock, which the rollout holds. */
export function rollOut<Rollout extends { application: string }>(staticSummary: string, rollout: Rollout): Promise<RolloutResult> {
  const workflowId = rolloutWorkflowId(rollout.application, uuid4().slice(0, 6));
  return executeChild('dayuRollout', { workflowId, args: [rollout], parentClosePolicy: 'ABANDON', staticSummary });
}

export const isRolledOut = ({ outcome }: RolloutResult): boolean => outcome === 'done' || outcome === 'unchanged';

/** Asks a node's Tubo to stop a keeper. A failure is only reported in the workflow's progress. */
export function stopKeeper({ step }: KeeperRun, application: string, node: string, options: ActivityOptions): Promise<unknown> {
  const stopped = activitiesOnNode(node).removeApplication.executeWithOptions(options, [{ application }]);
  return stopped.catch((error) => step(describeAgentFailure(node, error)));
}

/** Runs `work`. If it fails or is cancelled, `undo` runs to completion before the error is rethrown. */
export async function orUndo<T>(work: () => Promise<T>, undo: (error: unknown) => Promise<unknown>): Promise<T> {
  try {
    return await work();
  } catch (error) {
    await CancellationScope.nonCancellable(() => undo(error));
    throw error;
  }
}
