import { ApplicationFailure, Context } from '@temporalio/activity';
import { Worker } from '@temporalio/worker';
import { createBeginRemoval } from '../../activities/dayu/begin-removal.ts';
import { createBeginRollout } from '../../activities/dayu/begin-rollout.ts';
import { createEndRollout } from '../../activities/dayu/end-rollout.ts';
import { createPlace, type PlaceRequest } from '../../activities/dayu/place.ts';
import type { DayuServices } from '../../activities/dayu/services.ts';
import { createSplitRequests } from '../../activities/dayu/split-requests.ts';
import type { Activities, NodeActivities } from '../../activities/index.ts';
import type { DayuCode, Deployment, RolloutState, Shares } from '../../services/dayu/contract.ts';
import type { PlannerInput } from '../../services/dayu/master-contract.ts';
import { FEITIAN_QUEUE, tuboQueue } from '../../services/fuxi/contract.ts';
import type { Stage } from './fuxi-workflows.ts';

/**
 * Runs `dayuRollout` on a real Temporal development server with stub activities: a master that returns the given facts, and agents for
 * which each test defines what a deployment or an observation does.
 */
export interface Order {
  /** `stop`: a deployment without instances. */
  kind: 'deploy' | 'stop' | 'remove' | 'observe';
  node: string;
  version?: string;
}

export interface RolloutPlay {
  /** What the stub master answers. */
  facts?: PlannerInput;
  /** Throws, or waits, to make an order fail or take its time. */
  onOrder?: (order: Order, signal: AbortSignal) => Promise<void> | void;
  begin?: Activities['beginRollout'];
  /** Activities that only a rollout which loses a node calls. */
  onLoss?: Pick<Activities, 'isNodeLost' | 'reassignInstances'>;
  /** A master to use instead of the stub. */
  master?: DayuServices['dayuMaster'];
  /** The agents that `master` calls. */
  agent?: DayuServices['dayuAgent'];
}

export interface RolloutTrace {
  orders: Order[];
  placed: PlaceRequest[];
  ended: { state: RolloutState; reason: string }[];
  /** The traffic splits that were set, in order. */
  split: Shares[];
  /** Most nodes that were being deployed to, or taken back, at one time. */
  busiest: number;
}

/** For releases that leave their nodes to Fuxi. */
const fuxiMaster = { placeServices: async () => ({ nodes: {}, missing: {} }) };

export async function playRollout<T>(
  { environment, nodes }: Stage,
  { facts, onOrder, begin, onLoss, master, agent: dayuAgent }: RolloutPlay,
  act: (trace: RolloutTrace) => Promise<T>,
): Promise<{ result: T; trace: RolloutTrace }> {
  const trace: RolloutTrace = { orders: [], placed: [], ended: [], split: [], busiest: 0 };
  const activities: Pick<Activities, 'beginRemoval' | 'beginRollout' | 'place' | 'splitRequests' | 'endRollout'> = master
    ? {
        beginRemoval: createBeginRemoval({ dayuMaster: master }),
        beginRollout: createBeginRollout({ dayuMaster: master, dayuAgent: dayuAgent!, fuxiMaster: fuxiMaster as never }),
        place: createPlace({ dayuMaster: master }),
        splitRequests: createSplitRequests({ dayuMaster: master }),
        endRollout: createEndRollout({ dayuMaster: master }),
      }
    : {
        beginRemoval: async () => facts!.placements,
        beginRollout: begin ?? (async () => facts!),
        place: async (request) => void trace.placed.push(request),
        splitRequests: async ({ shares }) => void trace.split.push(shares),
        endRollout: async (request) => void trace.ended.push(request),
      };
  let busy = 0;
  const carryOut = async (order: Order): Promise<[]> => {
    trace.orders.push(order);
    const changes = order.kind !== 'observe';
    if (changes) trace.busiest = Math.max(trace.busiest, ++busy);
    const beat = setInterval(() => Context.current().heartbeat({}), 500);
    try {
      await onOrder?.(order, Context.current().cancellationSignal);
      return [];
    } finally {
      clearInterval(beat);
      if (changes) busy--;
    }
  };
  const agent = (node: string): Pick<NodeActivities, 'deploy' | 'removeApplication' | 'observe'> => ({
    deploy: ({ deployment: { release, instances } }) => {
      const kind = instances && Object.values(instances).every((count) => count === 0) ? 'stop' : 'deploy';
      return carryOut({ kind, node, version: release.version });
    },
    removeApplication: async () => void (await carryOut({ kind: 'remove', node })),
    observe: () => carryOut({ kind: 'observe', node }),
  });
  const { nativeConnection: connection } = environment;
  const workers = await Promise.all([
    Worker.create({ connection, taskQueue: FEITIAN_QUEUE, activities: { ...activities, ...onLoss } }),
    ...nodes.map((node) => Worker.create({ connection, taskQueue: tuboQueue(node), activities: agent(node) })),
  ]);
  const running = workers.map((worker) => worker.run());
  try {
    return { result: await act(trace), trace };
  } finally {
    for (const worker of workers) worker.shutdown();
    await Promise.all(running);
  }
}

export function deploymentOf(version: string, configuration = 0): Deployment {
  const descriptor = { name: 'hello', version, roles: {} };
  return {
    release: { application: 'hello', version, digest: 'a'.repeat(64), bytes: 1, descriptor },
    configuration: { version: configuration, values: {} },
  };
}

/** Nodes by rack; each runs version `from` unless that is undefined. */
export function factsOf(racks: Record<string, string[]>, { from, to }: { from?: string; to: string }): PlannerInput {
  const nodes = Object.entries(racks).flatMap(([rack, ids]) => ids.map((id) => ({ id, rack })));
  return {
    nodes,
    placements: from === undefined ? [] : nodes.map(({ id }) => ({ node: id, version: from, configuration: 0, sinceMs: 0, why: 'before' })),
    deployment: deploymentOf(to),
    earlier: from === undefined ? [] : [deploymentOf(from)],
  };
}

/** The failure of an order to an agent. */
export function failing(type: DayuCode, message: string): ApplicationFailure {
  return ApplicationFailure.create({ nonRetryable: true, type, message: `${type}: ${message}` });
}

export function untilCancelled(signal: AbortSignal): Promise<void> {
  return new Promise((_, reject) => signal.addEventListener('abort', () => reject(signal.reason)));
}
