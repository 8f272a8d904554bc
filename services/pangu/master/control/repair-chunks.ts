import { sql } from 'drizzle-orm';
import type { Database } from '../../../base/database.ts';
import { messageOf } from '../../../base/errors.ts';
import type { RateLimiter } from '../../core/pace.ts';
import { pickCopy, splitByFreeSpace } from '../../core/pick-copy.ts';
import type { ControlContext } from './context.ts';
import { copyAtPace } from './copy-at-pace.ts';
import { repairMetrics } from './repair-metrics.ts';
import type { ReplicationProblems } from './replication-problems.ts';

/**
 * Re-replicates under-replicated chunks, most urgent first and in parallel. The cluster's settings limit the copies per node and their total rate.
 * Chunks that cannot be copied now are left to the next round. Stops when the signal `ending` aborts.
 * @returns the number of replicas made, and their bytes
 */
export async function repairChunks(
  control: ControlContext,
  underReplicated: ReplicationProblems['lacking'],
  pace: RateLimiter,
): Promise<{ made: number; bytes: number }> {
  const { chunkServers, random, ending, log } = control;
  const { copiesPerNode, repairBytesPerSecond } = await control.repairSettings();
  pace.bytesPerSecond = repairBytesPerSecond;
  const atOnce = Math.floor((chunkServers.list().length * copiesPerNode) / 2);
  const { fitting: left, short } = splitByFreeSpace(underReplicated, chunkServers.list());
  await noteNoSpace(control.db, short);
  const copiesByNode = new Map<string, number>();
  const countBusy = (node: string, change: 1 | -1): void => void copiesByNode.set(node, (copiesByNode.get(node) ?? 0) + change);
  const running = new Set<Promise<void>>();
  const total = { made: 0, bytes: 0 };

  const copy = async ({ chunk, length, source, to }: NonNullable<ReturnType<typeof pickCopy>>): Promise<void> => {
    try {
      const outcome = await copyAtPace(control, { pace, atOnce, length }, { chunk, source, to });
      if (outcome.outcome === 'done') {
        total.made++;
        total.bytes += length;
        repairMetrics.replicasMade.inc();
        repairMetrics.repairedBytes.inc(length);
        log.debug({ chunk, node: outcome.node }, 'chunk.mended');
      } else if (outcome.outcome !== 'gone') log.info({ chunk, outcome: outcome.outcome, reason: outcome.reason }, 'chunk.not-mended');
    } catch (error) {
      if (!ending.aborted) log.warn({ chunk, error: messageOf(error) }, 'chunk.mending.failed');
    }
  };
  while (!ending.aborted) {
    const picked = pickCopy(left, chunkServers.list(), copiesByNode, copiesPerNode, random);
    if (!picked && running.size === 0) break;
    if (!picked) {
      await Promise.race(running);
      continue;
    }
    left.splice(
      left.findIndex(({ chunk }) => chunk === picked.chunk),
      1,
    );
    for (const node of [picked.source, picked.to]) countBusy(node, 1);
    const copying = copy(picked).finally(() => {
      for (const node of [picked.source, picked.to]) countBusy(node, -1);
      running.delete(copying);
    });
    running.add(copying);
  }
  await Promise.all(running);
  return total;
}

/**
 * A writer is not told if its chunk has too few replicas. So those for which no server has space are logged in the ledger, the history of replica
 * losses and repairs. A chunk gets no second entry until it has gained a replica.
 */
async function noteNoSpace(db: Database, chunks: readonly { chunk: string; length: number; nodes: string[] }[]): Promise<void> {
  if (chunks.length === 0) return;
  const short = chunks.map(({ chunk, length, nodes }) => ({ chunk, length, nodes: nodes.join(', ') }));
  await db.execute(sql`
    insert into pangu.ledger (kind, chunk, bytes, cause)
    select 'chunkShort', s.chunk, s.length, 'no chunk server has enough space for another replica; it is on ' || s.nodes
    from jsonb_to_recordset(${JSON.stringify(short)}::jsonb) as s (chunk text, length bigint, nodes text)
    where (
      select l.kind from pangu.ledger l where l.chunk = s.chunk and l.kind in ('chunkShort', 'replicaMade') order by l.id desc limit 1
    ) is distinct from 'chunkShort'`);
}
