/** Lets workflows call activities on one node, where Dayu's agent (in Tubo's process) runs them, and describes their failures. */
import { ActivityCancellationType, ActivityFailure, ApplicationFailure, proxyActivities, TimeoutFailure } from '@temporalio/workflow';
import type { NodeActivities } from '../../activities/index.ts';
import { tuboQueue } from '../../services/fuxi/contract.ts';

/** An agent without a heartbeat for this long counts as lost. The retry then reaches its successor. */
const HEARTBEAT_TIMEOUT_MS = 8_000;
/** A running agent accepts a request at once, and a killed one is restarted within seconds. If none accepts it for this long, the node is lost. */
const START_TIMEOUT_MS = 60_000;

/**
 * Activity proxies for one node. Their timeout is long, because the agent limits each request itself (healthyWithinMs, and the release's drain and
 * stop times), and heartbeats show that it is alive.
 */
export function activitiesOnNode(node: string) {
  return proxyActivities<
    Pick<NodeActivities, 'deploy' | 'removeApplication' | 'observe' | 'prepareDatabaseNode' | 'rejectedDatabaseParameters' | 'cleanLogs'>
  >({
    taskQueue: tuboQueue(node),
    startToCloseTimeout: '3 days',
    scheduleToStartTimeout: START_TIMEOUT_MS,
    heartbeatTimeout: HEARTBEAT_TIMEOUT_MS,
    retry: { initialInterval: '1 second', maximumInterval: '5 seconds', maximumAttempts: 8 },
    cancellationType: ActivityCancellationType.WAIT_CANCELLATION_COMPLETED,
  });
}

/** Example: `StartFailed: web exited with code 1: no such file`. */
export function describeAgentFailure(node: string, error: unknown): string {
  const cause = error instanceof ActivityFailure ? error.cause : error;
  if (cause instanceof TimeoutFailure) return `NodeLost: the agent on ${node} did not answer (${cause.timeoutType})`;
  if (cause instanceof ApplicationFailure && cause.type && !cause.message.startsWith(`${cause.type}: `))
    return `${cause.type}: ${cause.message}`;
  return cause instanceof Error ? cause.message : String(cause);
}
