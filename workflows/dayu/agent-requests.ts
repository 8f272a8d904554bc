/** Lets workflows call activities on one node, where Dayu's agent (in Tubo's process) runs them, and describes their failures. */
import {
  ActivityCancellationType,
  ActivityFailure,
  ApplicationFailure,
  patched,
  proxyActivities,
  TimeoutFailure,
} from '@temporalio/workflow';
import type { Activities, NodeActivities } from '../../activities/index.ts';
import { tuboQueue } from '../../services/fuxi/contract.ts';

/** An agent without a heartbeat for this long counts as lost. The retry then reaches its successor. */
const HEARTBEAT_TIMEOUT_MS = 8_000;
/** A running agent accepts a request at once, and a killed one is restarted within seconds. If none accepts it for this long, the node is lost. */
const START_TIMEOUT_MS = 60_000;
/** How often a request that another node could serve checks whether its node is down. */
const LOSS_CHECK_MS = 6_000;

const { isNodeLost } = proxyActivities<Activities>({ startToCloseTimeout: '10 seconds', retry: { maximumInterval: '3 seconds' } });

export type AgentRequest<T> = (agent: ReturnType<typeof activitiesOnNode>) => Promise<T>;

export class NodeDownError extends Error {}

/**
 * Activity proxies for one node. Their timeout is long, because the agent limits each request itself (healthyWithinMs, and the release's drain and
 * stop times), and heartbeats show that it is alive.
 */
export function activitiesOnNode(node: string, startTimeoutMs = START_TIMEOUT_MS) {
  return proxyActivities<
    Pick<NodeActivities, 'deploy' | 'removeApplication' | 'observe' | 'prepareDatabaseNode' | 'rejectedDatabaseParameters' | 'cleanLogs'>
  >({
    taskQueue: tuboQueue(node),
    startToCloseTimeout: '3 days',
    scheduleToStartTimeout: startTimeoutMs,
    heartbeatTimeout: HEARTBEAT_TIMEOUT_MS,
    retry: { initialInterval: '1 second', maximumInterval: '5 seconds', maximumAttempts: 8 },
    cancellationType: ActivityCancellationType.WAIT_CANCELLATION_COMPLETED,
  });
}

/** Waits for the agent as long as any request does, unless its node is down. @throws NodeDownError */
export async function requestUnlessDown<T>(node: string, request: AgentRequest<T>): Promise<T> {
  for (let waitedMs = LOSS_CHECK_MS; ; waitedMs += LOSS_CHECK_MS)
    try {
      return await request(activitiesOnNode(node, LOSS_CHECK_MS));
    } catch (error) {
      const { cause } = error as Error;
      if (!(cause instanceof TimeoutFailure) || !patched('rollout-leaves-lost-node')) throw error;
      if (await isNodeLost.executeWithOptions({ summary: `is ${node} down?` }, [node]))
        throw new NodeDownError(`NodeLost: ${node} is down`);
      if (cause.timeoutType !== 'SCHEDULE_TO_START' || waitedMs >= START_TIMEOUT_MS) throw error;
    }
}

/** Example: `StartFailed: web exited with code 1: no such file`. */
export function describeAgentFailure(node: string, error: unknown): string {
  const cause = error instanceof ActivityFailure ? error.cause : error;
  if (cause instanceof TimeoutFailure) return `NodeLost: the agent on ${node} did not answer (${cause.timeoutType})`;
  if (cause instanceof ApplicationFailure && cause.type && !cause.message.startsWith(`${cause.type}: `))
    return `${cause.type}: ${cause.message}`;
  return cause instanceof Error ? cause.message : String(cause);
}
