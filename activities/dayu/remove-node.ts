import type { NodeManagedBy } from '../../services/dayu/nodes-contract.ts';
import { withHeartbeats } from '../heartbeats.ts';
import type { NodeServices } from './node-services.ts';

/** Stops a node's roles for good, if the cluster has a launcher; `keeper` is `manual` if an operator must. The node's data stays. Idempotent. */
export function createRemoveNode({ nodeProvider }: Pick<NodeServices, 'nodeProvider'>) {
  return async function removeNode({ id }: { id: string }): Promise<{ keeper: NodeManagedBy }> {
    return withHeartbeats(async () => ({ keeper: await nodeProvider.remove(id) }));
  };
}
