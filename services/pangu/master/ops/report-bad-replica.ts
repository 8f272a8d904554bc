import { sql } from 'drizzle-orm';
import { inTransaction, rows } from '../../../base/database.ts';
import { messageOf } from '../../../base/errors.ts';
import { discardReplicas } from '../chunks/chunks.ts';
import { recordChunkAvailable, recordChunkDamaged } from '../chunks/damaged-chunks.ts';
import type { MasterContext } from '../context.ts';
import { sealOpenLogChunks } from '../logs/end-open-logs.ts';
import { alignReplicas, dropAlignedReplicas } from '../random/random-replicas.ts';
import { findRandomAccessChunk } from '../random/random-rows.ts';
import { isUnusable, VERIFY_TIMEOUT_MS, verifyReplica } from '../replicas/verify-replica.ts';

/**
 * Handles a report of a damaged replica. The fault may be in the reader's memory or network, so the replica is verified on its server. It is dropped
 * only if that check fails and another replica is valid. If all replicas are damaged, the reported one is repaired block by block from the others.
 * The last replica is never dropped. If a block is damaged on all, the chunk is recorded as damaged until a valid replica is found. For a
 * random-access file, `alignReplicas` first brings all reachable replicas up to date.
 */
export async function reportBadReplica(context: MasterContext, { chunk, node, reason }: { chunk: string; node: string; reason: string }) {
  const { db, log } = context;
  await sealOpenLogChunks(context, sql`c.id = ${chunk}`, `${node}: ${reason}`);
  const found = await rows<{ node: string; length: number }>(
    db,
    sql`select r.node, c.length from pangu.chunks c join pangu.replicas r on r.chunk = c.id where c.id = ${chunk}`,
  );
  if (!found.some((replica) => replica.node === node)) return { dropped: false };
  const randomAccess = (await findRandomAccessChunk(db, chunk)) && (await alignReplicas(context, chunk));
  const stamp = randomAccess?.row.stamp;
  const { length } = found[0]!;
  if (!isUnusable(await verifyReplica(context, chunk, node, length, stamp))) return { dropped: false };
  let allAnswered = true;
  for (const other of found) {
    if (other.node === node) continue;
    const verdict = await verifyReplica(context, chunk, other.node, length, stamp);
    allAnswered &&= verdict.kind !== 'unknown';
    if (verdict.kind !== 'good') continue;
    await recordChunkAvailable(db, chunk);
    if (randomAccess) return { dropped: await dropAlignedReplicas(context, randomAccess, [node], { kind: 'replicaBad', cause: reason }) };
    const dropped = await inTransaction(db, async (tx) => {
      // Lock the chunk, so that two reports that each rely on the other's replica cannot both succeed.
      await tx.execute(sql`select id from pangu.chunks where id = ${chunk} for update`);
      const left = await rows<{ node: string }>(tx, sql`select node from pangu.replicas where chunk = ${chunk}`);
      if (!left.some((replica) => replica.node === node) || !left.some((replica) => replica.node === other.node)) return false;
      await discardReplicas(tx, [{ chunk, node }], { kind: 'replicaBad', cause: reason });
      return true;
    });
    if (dropped) {
      log.warn({ chunk, node, reason, good: other.node }, 'replica.dropped');
      context.countDroppedReplica?.();
    }
    return { dropped };
  }
  if (!randomAccess && (await repairBlocks(context, chunk, node, found))) {
    await recordChunkAvailable(db, chunk);
    return { dropped: false };
  }
  log.error({ chunk, node, reason }, 'replica.bad.no-good-one');
  if (allAnswered) await recordChunkDamaged(db, chunk, length);
  return { dropped: false };
}

/** Repairs the replica on `node` block by block from the others. @returns whether it is valid now */
async function repairBlocks(
  { chunkServers, chunkServerAt, log }: MasterContext,
  chunk: string,
  node: string,
  found: readonly { node: string; length: number }[],
): Promise<boolean> {
  const server = chunkServers.get(node);
  const others = found.flatMap((replica) => (replica.node === node ? [] : (chunkServers.get(replica.node) ?? [])));
  if (!server || others.length === 0) return false;
  const sources = others.map(({ id, address }) => ({ node: id, address }));
  try {
    const request = { node, chunk, length: found[0]!.length, others: sources };
    const { mendedBlocks } = await chunkServerAt(server.address).mend(request, { timeoutMs: VERIFY_TIMEOUT_MS });
    log.warn({ chunk, node, mendedBlocks }, 'replica.mended');
    return true;
  } catch (error) {
    log.warn({ chunk, node, error: messageOf(error) }, 'replica.not-mended');
    return false;
  }
}
