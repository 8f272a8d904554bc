import type { NodeManagedBy } from '../../services/dayu/nodes-contract.ts';
import { withHeartbeats } from '../heartbeats.ts';
import type { NodeServices } from './node-services.ts';

/** Stops a node's roles for good, and keeps its data. Idempotent. `keeper` says who stops them: the `launcher`, or an operator (`manual`). */
export function createRemoveNode({ nodeProvider }: Pick<NodeServices, 'nodeProvider'>) {
  return async function removeNode({ id }: { id: string }): Promise<{ keeper: NodeManagedBy }> {
    return withHeartbeats(async () => ({ keeper: await nodeProvider.remove(id) }));
  };
}
