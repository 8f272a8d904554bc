import type { NodeManagedBy } from '../../services/dayu/nodes-contract.ts';
import { withHeartbeats } from '../heartbeats.ts';
import type { NodeServices } from './node-services.ts';

/** Starts a new node's roles, if the cluster has a launcher. Idempotent. The result's `keeper` is who runs them: the launcher, or an operator. */
export function createAddNode({ nodeProvider }: Pick<NodeServices, 'nodeProvider'>) {
  return async function addNode(node: { id: string; rack: string }): Promise<{ keeper: NodeManagedBy }> {
    return withHeartbeats(async () => ({ keeper: await nodeProvider.add(node) }));
  };
}
