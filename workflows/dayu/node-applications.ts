/** Removes the services from a node that leaves the cluster: deletes their placements on it (activity `place`), and stops them gracefully. */
import { ActivityFailure, ApplicationFailure, log, patched, sleep, workflowInfo } from '@temporalio/workflow';
import { activitiesOnNode, describeAgentFailure } from './agent-requests.ts';
import { longActivities, shortActivities } from './nodes-run.ts';

/** A workflow patch. Older runs poll every 5 s for the end of a rollout, which fills their history in a day. */
const WAITS_FOR_ROLLOUTS = 'shrink-waits-for-rollouts';
const ROLLOUT_PAUSE_MS = 5_000;

/** Waits while a rollout has an application locked (`untilFree`). `onWaiting` gets the reason for the wait, and '' when the wait ends. */
export async function removeApplications(node: string, onWaiting: (waiting: string) => void): Promise<void> {
  const { workflowId, runId } = workflowInfo();
  for (;;) {
    const applications = await shortActivities.applicationsOn.executeWithOptions({ summary: `list the services on ${node}` }, [{ node }]);
    if (applications.length === 0) return;
    const holders: string[] = [];
    for (const { application, configuration } of applications) {
      try {
        const why = `${node} leaves the cluster: ${workflowId}`;
        const request = { workflowId, runId, application, node, configuration, why };
        await shortActivities.place.executeWithOptions({ summary: `record: ${node} no longer runs ${application}` }, [request]);
      } catch (error) {
        if (!isLockedByRollout(error)) throw error;
        holders.push(error.cause.message.replace(/^RolloutInProgress: /, ''));
        continue;
      }
      await stop(node, application);
    }
    if (holders.length === 0) continue;
    onWaiting(`waiting for a rollout to end: ${holders.join('; ')}`);
    const summary = 'wait for a running rollout';
    if (patched(WAITS_FOR_ROLLOUTS)) await longActivities.applicationsOn.executeWithOptions({ summary }, [{ node, untilFree: true }]);
    else await sleep(ROLLOUT_PAUSE_MS, { summary });
    onWaiting('');
  }
}

/** Stops the service gracefully if the node's agent can. If not, the service ends with its node. */
async function stop(node: string, application: string): Promise<void> {
  try {
    await activitiesOnNode(node).removeApplication.executeWithOptions({ summary: `stop ${application} on ${node}` }, [{ application }]);
  } catch (error) {
    log.warn('application.not-stopped', { node, application, why: describeAgentFailure(node, error) });
  }
}

function isLockedByRollout(error: unknown): error is ActivityFailure & { cause: ApplicationFailure } {
  return error instanceof ActivityFailure && error.cause instanceof ApplicationFailure && error.cause.type === 'RolloutInProgress';
}
