import { messageOf } from '../../../base/errors.ts';
import { loadChunkOrigin } from '../chunks/chunk-origin.ts';
import { deleteChunksOn } from '../chunks/delete-chunks.ts';
import type { MasterContext } from '../context.ts';

interface CopyRequest {
  chunk: string;
  chunkBytes: number;
  length: number;
  from: string;
  to: readonly string[];
}

const TIMEOUT_MS = 10_000;

/**
 * Copies the chunk again to the nodes `to`, whose replicas are too short: one at a time, so that a second replica always exists. @returns the
 * repaired nodes
 */
export async function recopyShortReplicas(context: MasterContext, { chunk, chunkBytes, length, from, to }: CopyRequest): Promise<string[]> {
  const { chunkServers, chunkServerAt, log } = context;
  const repaired: string[] = [];
  for (const node of to) {
    const [source, target] = [chunkServers.get(from), chunkServers.get(node)];
    if (!source || !target) continue;
    const call = chunkServerAt(target.address);
    try {
      const origin = await loadChunkOrigin(context, chunk);
      await deleteChunksOn(context, { node, address: target.address }, [chunk], TIMEOUT_MS);
      const request = { node, chunk, capacityBytes: chunkBytes, length, from: { node: from, address: source.address }, origin };
      await call.copy(request, { timeoutMs: TIMEOUT_MS });
      repaired.push(node);
    } catch (error) {
      log.warn({ chunk, from, node, error: messageOf(error) }, 'chunk.not-copied-whole');
    }
  }
  return repaired;
}
