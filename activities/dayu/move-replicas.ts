import type { MoveStep } from '../../services/dayu/nodes-contract.ts';
import type { NodeMoves, WorkStep } from '../../services/pangu/work-contract.ts';
import { createBalanceStep } from '../pangu/balance-step.ts';
import { createDrainStep } from '../pangu/drain-step.ts';
import type { PanguServices } from '../pangu/services.ts';

/** One time-limited step of moving all chunk replicas off a node that is leaving the cluster. `waiting` says what holds it up, if anything. */
export function createDrainNode(services: PanguServices) {
  const drainStep = createDrainStep(services);
  return async function drainNode(request: Parameters<typeof drainStep>[0]): Promise<MoveStep> {
    const step = await drainStep(request);
    return moveStep(step, step);
  };
}

/** One rebalancing step; counts the replicas that arrived on `node`. Only for old `expand` workflows, which have no rebalancing child workflow. */
export function createBalanceNode(services: PanguServices) {
  const balanceStep = createBalanceStep(services);
  return async function balanceNode({ node, stepMs }: { node: string; stepMs: number }): Promise<MoveStep> {
    const step = await balanceStep({ stepMs });
    return moveStep(step, step.arrived?.[node] ?? { replicas: 0, bytes: 0 });
  };
}

function moveStep(
  { replicasLeft, bytesLeft, done, waiting }: WorkStep,
  { replicas, bytes }: Pick<NodeMoves, 'replicas' | 'bytes'>,
): MoveStep {
  return { replicasMoved: replicas, bytesMoved: bytes, replicasLeft, bytesLeft, done, waiting };
}
