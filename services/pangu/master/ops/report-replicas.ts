import { sql } from 'drizzle-orm';
import { inTransaction, rows } from '../../../base/database.ts';
import { inParallel } from '../../../base/in-parallel.ts';
import type { LedgerKind } from '../../core/ledger.ts';
import { discardReplicas } from '../chunks/chunks.ts';
import type { MasterContext } from '../context.ts';
import { repairMetrics } from '../control/repair-metrics.ts';
import { sealOpenLogChunks } from '../logs/end-open-logs.ts';
import { alignReplicas, dropAlignedReplicas } from '../random/random-replicas.ts';
import { findRandomAccessChunk } from '../random/random-rows.ts';
import { nodesConfirmingChunk, verifyReplica } from '../replicas/verify-replica.ts';
import { reportBadReplica } from './report-bad-replica.ts';

const AT_ONCE = 8;

/**
 * Handles a chunk server's report about its own disks. A `bad` (damaged) replica is verified, as if a reader had reported it. The report of a `lost`
 * replica may be outdated, so the server is asked again. The replica's row is then deleted if another server has the chunk. Otherwise the row is
 * kept, so that the chunk is known to be unreadable; the disk may come back.
 */
export async function reportReplicas(context: MasterContext, { node, lost, bad }: { node: string; lost: string[]; bad: string[] }) {
  await inParallel(lost, AT_ONCE, async (chunk) => void (await dropLostReplica(context, chunk, node)));
  await inParallel(
    bad,
    AT_ONCE,
    async (chunk) => void (await reportBadReplica(context, { chunk, node, reason: `${node} reported damage` })),
  );
  return {};
}

/**
 * Drops a replica whose file is `missing` or whose disk has failed (`out`), unless it is the last one, and records the loss in the ledger (the log of
 * replica losses and repairs). Verifying 0 bytes only checks that the file exists. For a random-access file, the other replicas are brought up to
 * date first. @returns whether a row was deleted
 */
export async function dropLostReplica(context: MasterContext, chunk: string, node: string): Promise<boolean> {
  if (!['missing', 'out'].includes((await verifyReplica(context, chunk, node, 0)).kind)) return false;
  const why = { kind: 'replicaLost', cause: `its file is no longer on ${node}` } as const;
  const dropped = (await findRandomAccessChunk(context.db, chunk))
    ? await dropAlignedReplicas(context, await alignReplicas(context, chunk), [node], why)
    : await dropIfAnotherExists(context, chunk, node, why);
  if (dropped) repairMetrics.replicasLost.inc();
  return dropped;
}

async function dropIfAnotherExists(
  context: MasterContext,
  chunk: string,
  node: string,
  why: { kind: LedgerKind; cause: string },
): Promise<boolean> {
  await sealOpenLogChunks(context, sql`c.id = ${chunk}`, `its replica on ${node} is lost`);
  const nodes = await rows<{ node: string }>(context.db, sql`select node from pangu.replicas where chunk = ${chunk} and node <> ${node}`);
  const found = await nodesConfirmingChunk(
    context,
    chunk,
    nodes.map((other) => other.node),
  );
  return inTransaction(context.db, async (tx) => {
    await tx.execute(sql`select id from pangu.chunks where id = ${chunk} for update`);
    const left = await rows<{ node: string }>(tx, sql`select node from pangu.replicas where chunk = ${chunk}`);
    if (!left.some((replica) => replica.node === node)) return false;
    if (!left.some((replica) => found.includes(replica.node))) {
      context.log.error({ chunk, node }, 'replica.lost.last-one');
      return false;
    }
    await discardReplicas(tx, [{ chunk, node }], why);
    return true;
  });
}
