import { ignoreCodes } from '../../services/base/errors.ts';
import { NODES_PATH } from '../../services/fuxi/contract.ts';
import type { NodeServices } from './node-services.ts';

/**
 * Removes a stopped node: first from Pangu's masters, which refuse if data on it is still needed; then its entry in Nuwa; then its data. Idempotent.
 * Fails, and is retried, while a master still sees the node's chunk server.
 */
export function createForgetNode({ panguMaster, nuwa, nodeProvider }: Pick<NodeServices, 'panguMaster' | 'nuwa' | 'nodeProvider'>) {
  return async function forgetNode({ id }: { id: string }): Promise<void> {
    await panguMaster.forgetNode({ node: id });
    await nuwa.delete(`${NODES_PATH}/${id}`).catch(ignoreCodes('NoNode'));
    await nodeProvider.deleteData(id);
  };
}
