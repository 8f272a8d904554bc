/**
 * Closes an append-only file whose writer has failed, so that it can be read completely and written again.
 * 1. Claim, in one transaction: the lease's `epoch` increases, so that requests of the old writer or of an earlier recovery are refused. A hidden
 *    file (not yet at its path) is removed at once, because only its writer knew it.
 * 2. Freeze: seal open chunks at their current length on every replica that answers. An append needs all replicas, so no more are acknowledged.
 * 3. Plan: core/recovery.ts decides which chunks to keep, and at what length, from the lengths of the frozen replicas.
 * 4. Seal: longer replicas are truncated to the planned length.
 * 5. Record, in one transaction and if the epoch is unchanged: chunks, replicas, state `closed`, no writer.
 * Every step can be repeated. If a master fails, its claim expires, and the next master starts again with a higher epoch. Until step 5, that master
 * finds the same chunks, or shorter ones. The outcome `missing` means that the recovery must wait for chunk servers.
 */
import { sql } from 'drizzle-orm';
import { type Queryable, rows } from '../../../base/database.ts';
import { faultPoint } from '../../../base/fault-points.ts';
import { type FoundChunk, mustAwaitServers, planRecovery, planWithLosses, type RecoveredChunk } from '../../core/recovery.ts';
import type { ChunkState } from '../../core/states.ts';
import { discardChunks, REPLICA_NODES } from '../chunks/chunks.ts';
import { recordChunkDamaged } from '../chunks/damaged-chunks.ts';
import { sealOnAllReplicas, truncateReplicas } from '../chunks/seal-replicas.ts';
import type { MasterContext } from '../context.ts';
import { stillDeadNodes } from '../replicas/dead-nodes.ts';
import { asQuotaError } from '../tree/quotas.ts';
import { closeFile, recordChunks } from './close-file.ts';
import {
  type ClaimedFile,
  claimFile,
  type ExpectedLease,
  type RecoveryOptions,
  type RecoveryOutcome,
  recordIfStillClaimed,
  releaseClaim,
} from './recovery-claim.ts';

/** Duration of a claim: enough for all steps, including timeouts of servers that do not answer. */
const CLAIM_MS = 20_000;

/** `complete`: every replica of every open chunk has reported its length. */
interface Found {
  chunks: FoundChunk[];
  complete: boolean;
  /** Non-empty open chunks to wait for: fewer than `minReplicas` replicas answered, and an unresponsive (`silent`) server may come back. */
  short: string[];
}

export async function recoverFile(
  context: MasterContext,
  file: string,
  expected: ExpectedLease,
  { force = false }: RecoveryOptions = {},
): Promise<RecoveryOutcome> {
  const claimed = await claimFile(context, { file, kind: 'append', was: expected, force, claimMs: CLAIM_MS });
  if (typeof claimed === 'string') return claimed;
  faultPoint('recovery.claimed');
  const found = await freezeAll(context, claimed);
  faultPoint('recovery.frozen');
  try {
    return await finishRecovery(context, claimed, found);
  } catch (error) {
    if (!asQuotaError(error)) throw error;
    // The recovered bytes exceed a quota. Keep only the lengths that a master had recorded and counted; the rest was never acknowledged.
    return await finishRecovery(context, claimed, { ...found, chunks: found.chunks.map(asRecorded) });
  }
}

function asRecorded(chunk: FoundChunk): FoundChunk {
  const replicas = chunk.replicas.filter(({ length }) => length >= chunk.length);
  return { ...chunk, replicas: replicas.map(({ node }) => ({ node, length: chunk.length })) };
}

async function finishRecovery(context: MasterContext, claimed: ClaimedFile, found: Found): Promise<RecoveryOutcome> {
  const file = claimed.id;
  const { plan, lost } = found.complete ? planWithLosses(found.chunks) : { plan: planRecovery(found.chunks), lost: [] };
  if (plan.kind === 'missing' || found.short.length > 0) {
    await releaseClaim(context, claimed);
    return 'missing';
  }
  const kept = await Promise.all(plan.keep.map((chunk) => sealKept(context, chunk)));
  faultPoint('recovery.sealed');
  if (kept.some((chunk) => chunk?.nodes?.length === 0)) {
    await releaseClaim(context, claimed);
    return 'missing';
  }
  const outcome = await recordRecovery(context, claimed, { kept, lost, drop: plan.drop });
  if (outcome === 'closed') {
    for (const { chunk, length } of kept.filter(({ chunk }) => lost.includes(chunk))) {
      context.log.error({ file, chunk, length }, 'recovery.bytes.lost');
      await recordChunkDamaged(context.db, chunk, length);
    }
  }
  context.log.info({ file, chunks: kept.length, dropped: plan.drop.length, outcome }, 'file.recovered');
  return outcome;
}

async function freezeAll(context: MasterContext, file: ClaimedFile): Promise<Found> {
  const chunks = await rows<{ chunk: string; offset: number; state: ChunkState; length: number; nodes: string[] }>(
    context.db,
    sql`
      select c.id as chunk, c."offset", c.state, c.length, ${REPLICA_NODES} as nodes from pangu.chunks c where c.file = ${file.id} order by c."offset", c.index`,
  );
  const dead = await stillDeadNodes(context);
  const short: string[] = [];
  let complete = true;
  const found = await Promise.all(
    chunks.map(async ({ nodes, ...chunk }): Promise<FoundChunk> => {
      if (chunk.state === 'sealed') return { ...chunk, replicas: [] };
      const frozen = await sealOnAllReplicas(context, chunk.chunk, nodes);
      if (frozen.silent.length > 0) complete = false;
      const count = frozen.replicas.filter(({ length }) => length >= chunk.length).length;
      if (chunk.length > 0 && mustAwaitServers({ count, minReplicas: file.minReplicas, silent: frozen.silent, dead }))
        short.push(chunk.chunk);
      return { ...chunk, replicas: frozen.replicas };
    }),
  );
  return { chunks: found, complete, short };
}

/** Truncates the replicas of a kept chunk to the planned length, and drops those where that fails. */
async function sealKept(context: MasterContext, kept: RecoveredChunk): Promise<RecoveredChunk> {
  if (!kept.nodes) return kept;
  const failed = await truncateReplicas(context, kept.chunk, kept.length, kept.nodes);
  return { ...kept, nodes: kept.nodes.filter((node) => !failed.includes(node)) };
}

function recordRecovery(
  context: MasterContext,
  file: ClaimedFile,
  { kept, lost, drop }: { kept: readonly RecoveredChunk[]; lost: readonly string[]; drop: readonly string[] },
): Promise<RecoveryOutcome> {
  return recordIfStillClaimed(context, file, async (tx, inode) => {
    await discardChunks(tx, drop);
    const ended = kept.filter(({ chunk, nodes }) => nodes !== undefined || lost.includes(chunk));
    const lostNodes = await Promise.all(ended.map(({ chunk, nodes }) => (nodes ? otherNodes(tx, chunk, nodes) : [])));
    if (ended.length > 0)
      await recordChunks(
        tx,
        inode,
        ended.map(({ chunk, offset, length }, i) => ({ chunk, offset, length, state: 'sealed', lost: lostNodes[i]! })),
      );
    await closeFile(tx, file.id);
    faultPoint('recovery.recorded');
  });
}

async function otherNodes(tx: Queryable, chunk: string, nodes: readonly string[]): Promise<string[]> {
  const held = await rows<{ node: string }>(tx, sql`select node from pangu.replicas where chunk = ${chunk}`);
  return held.map(({ node }) => node).filter((node) => !nodes.includes(node));
}
