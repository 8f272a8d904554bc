import type { KuafuClient, ServiceClient } from '../kuafu/contract.ts';
import { type ChunkServerContract, chunkServerService } from './chunk-contract.ts';

/** Cache size: more servers than a cluster has. A limit is needed because a server can get a new address with each restart. */
const REMEMBERED_MAX = 4_096;

/**
 * Returns clients for chunk servers by address. Clients are cached: creating one for each small append or read would add 5% to the cost of the
 * call.
 */
export function chunkServersAt(kuafu: KuafuClient): (address: string) => ServiceClient<ChunkServerContract> {
  const known = new Map<string, ServiceClient<ChunkServerContract>>();
  return (address) => {
    const found = known.get(address);
    if (found) return found;
    if (known.size >= REMEMBERED_MAX) known.clear();
    const made = kuafu.service(chunkServerService, address);
    known.set(address, made);
    return made;
  };
}
