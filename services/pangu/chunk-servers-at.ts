import type { KuafuClient, ServiceClient } from '../kuafu/contract.ts';
import { type ChunkServerContract, chunkServerService } from './chunk-contract.ts';

/** Cache size: more servers than a cluster has. A limit is needed because a server can get a new address with each restart. */
const CACHED_MAX = 4_096;

/** Returns clients for chunk servers by address. They are cached: creating one per small append or read would add 5% to the call's cost. */
export function chunkServersAt(kuafu: KuafuClient): (address: string) => ServiceClient<ChunkServerContract> {
  const cache = new Map<string, ServiceClient<ChunkServerContract>>();
  return (address) => {
    const found = cache.get(address);
    if (found) return found;
    if (cache.size >= CACHED_MAX) cache.clear();
    const client = kuafu.service(chunkServerService, address);
    cache.set(address, client);
    return client;
  };
}
