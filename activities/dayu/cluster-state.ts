import { hasCode, tryOr } from '../../services/base/errors.ts';
import type { ClusterState } from '../../services/dayu/core/nodes-checks.ts';
import { NODES_PATH } from '../../services/fuxi/contract.ts';
import type { ChunkServerState } from '../../services/pangu/master-contract.ts';
import type { NodeServices } from './node-services.ts';

/** Reads the cluster's nodes (from Nuwa) and chunk servers (from Pangu), against which adding or removing nodes is validated. */
export async function readClusterState({
  nuwa,
  panguMaster,
}: Pick<NodeServices, 'nuwa' | 'panguMaster'>): Promise<Omit<ClusterState, 'servers'> & { servers: ChunkServerState[] }> {
  const [members, { servers, replicasMax, replicasMaxPath }] = await Promise.all([
    nuwa.list(NODES_PATH).catch((error) => {
      if (hasCode(error, 'NoNode')) return { children: [] };
      throw error;
    }),
    panguMaster.servers({}),
  ]);
  return {
    members: members.children.map(({ path, value }) => ({ id: path.slice(NODES_PATH.length + 1), rack: rackIn(value) })),
    servers,
    replicasMax,
    replicasMaxPath,
  };
}

function rackIn(value: Uint8Array): string {
  return tryOr(() => String((JSON.parse(Buffer.from(value).toString()) as { rack?: unknown }).rack ?? ''), '');
}
