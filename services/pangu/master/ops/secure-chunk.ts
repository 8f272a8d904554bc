import { sql } from 'drizzle-orm';
import { rows } from '../../../base/database.ts';
import { messageOf } from '../../../base/errors.ts';
import { REPLICA_NODES } from '../chunks/chunks.ts';
import type { MasterContext, Reply, Request } from '../context.ts';
import { verifyReplica } from '../replicas/verify-replica.ts';

const SEAL_TIMEOUT_MS = 10_000;

/**
 * For `feitian fs adopt`, which recovers files whose chunks the database does not know: seals such a chunk, and verifies its replicas one by one
 * until one is completely valid. The remaining replicas must be long enough, and are verified later by scrubbing. If every replica has a damaged
 * block, all are returned as `damaged`, because the rest of the chunk is still readable.
 */
export async function secureChunk(
  context: MasterContext,
  { chunk, nodes, length: wanted }: Request<'secureChunk'>,
): Promise<Reply<'secureChunk'>> {
  const [known] = await rows<{ length: number; nodes: string[] }>(
    context.db,
    sql`select c.length, ${REPLICA_NODES} as nodes from pangu.chunks c where c.id = ${chunk}`,
  );
  // Another call has already adopted it, or it is being written and must not be sealed.
  if (known) return { ...known, damaged: false };
  const lengths = await Promise.all(nodes.map((node) => sealOnNode(context, chunk, node, wanted)));
  const length = wanted ?? Math.max(...lengths);
  const fullLengthNodes = nodes.filter((_, i) => lengths[i]! >= length);
  const damaged: string[] = [];
  for (const [i, node] of (length > 0 ? fullLengthNodes : []).entries()) {
    const { kind, reason } = await verifyReplica(context, chunk, node, length);
    if (kind === 'good') return { length, nodes: fullLengthNodes.slice(i), damaged: false };
    if (kind === 'bad') damaged.push(node);
    context.log.warn({ chunk, node, reason }, 'adopt.replica.left-out');
  }
  return { length, nodes: damaged, damaged: damaged.length > 0 };
}

/** Seals the replica on one node, which may then `forget` the last append calls of a log's writers. @returns its length; 0 if it is unusable */
async function sealOnNode(context: MasterContext, chunk: string, node: string, length: number | undefined): Promise<number> {
  const { chunkServers, chunkServerAt, log } = context;
  const server = chunkServers.get(node);
  if (!server) return 0;
  try {
    const request = { node, chunk, length, durable: true, forget: true };
    return (await chunkServerAt(server.address).seal(request, { timeoutMs: SEAL_TIMEOUT_MS })).length;
  } catch (error) {
    log.warn({ chunk, node, reason: messageOf(error) }, 'adopt.replica.left-out');
    return 0;
  }
}
