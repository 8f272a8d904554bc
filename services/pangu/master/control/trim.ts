import { sql } from 'drizzle-orm';
import { inTransaction, rows } from '../../../base/database.ts';
import { chooseSurplus } from '../../core/surplus.ts';
import { discardReplicas } from '../chunks/chunks.ts';
import { reportBadReplica } from '../ops/report-bad-replica.ts';
import { alignReplicas, keepOnlyReplicas } from '../random/random-replicas.ts';
import { findRandomAccessChunk } from '../random/random-rows.ts';
import { isUnusable, nodesConfirmingChunk, verifyReplica } from '../replicas/verify-replica.ts';
import type { ControlContext } from './context.ts';
import { assertControl } from './fence.ts';

interface Replicas {
  chunk: string;
  length: number;
  wanted: number;
  nodes: readonly string[];
}

/** Removes ("trims") a chunk's surplus replicas, after verifying one of those that stay, which may have undetected damage. @returns how many */
export async function removeSurplusReplicas(control: ControlContext, chunk: string): Promise<number> {
  const randomAccessChunk = await findRandomAccessChunk(control.db, chunk);
  // If a writer has opened the file meanwhile, it manages the replicas.
  if (randomAccessChunk) return randomAccessChunk.open ? 0 : trimRandomChunk(control, chunk);
  const [found] = await rows<Replicas>(control.db, replicasOf(chunk));
  if (!found) return 0;
  const present = await nodesConfirmingChunk(control, chunk, found.nodes);
  const missing = found.nodes.filter((node) => !present.includes(node) && control.chunkServers.get(node));
  for (const node of missing) await reportBadReplica(control, { chunk, node, reason: 'its server does not have it' });
  const surplus = surplusOf(control, { ...found, nodes: present });
  const staying = present.filter((node) => !surplus.includes(node));
  if (surplus.length === 0 || !(await hasValidReplica(control, { ...found, nodes: staying }))) return 0;
  const removed = await inTransaction(control.db, async (tx) => {
    await assertControl(tx, control.holder);
    await tx.execute(sql`select id from pangu.chunks where id = ${chunk} for update`);
    const [latest] = await rows<Replicas>(tx, replicasOf(chunk));
    if (latest?.wanted !== found.wanted || present.some((node) => !latest.nodes.includes(node))) return false;
    await discardReplicas(
      tx,
      surplus.map((node) => ({ chunk, node })),
      { kind: 'replicaOver', cause: `only ${found.wanted} are wanted` },
    );
    return true;
  });
  if (removed) control.log.debug({ chunk, nodes: surplus }, 'chunk.trimmed');
  return removed ? surplus.length : 0;
}

/** Trims a chunk of a random-access file. `alignReplicas` first brings reachable replicas to the current version; only those count as present. */
async function trimRandomChunk(control: ControlContext, chunk: string): Promise<number> {
  const { row, current } = await alignReplicas(control, chunk);
  const { version, nodes, epoch, open, wanted } = row;
  const present = current.map(({ node }) => node);
  const surplus = surplusOf(control, { wanted, nodes: present });
  const staying = present.filter((node) => !surplus.includes(node));
  if (open || surplus.length === 0 || !(await hasValidReplica(control, { ...row, nodes: staying }))) return 0;
  const survivors = nodes.filter((node) => !surplus.includes(node));
  const why = { kind: 'replicaOver', cause: `only ${wanted} are wanted` } as const;
  await keepOnlyReplicas(control, { chunk, version, survivors, epoch, leastReplicas: wanted, why });
  return surplus.length;
}

const replicasOf = (chunk: string) => sql`
  select c.id as chunk, c.length, i.replicas as wanted, array(select r.node from pangu.replicas r where r.chunk = c.id) as nodes
  from pangu.chunks c join pangu.inodes i on i.id = c.file
  where c.id = ${chunk} and c.state = 'sealed' and i.deleted_at is null`;

function surplusOf({ chunkServers }: ControlContext, { nodes, wanted }: Pick<Replicas, 'nodes' | 'wanted'>): string[] {
  return chooseSurplus(
    nodes.flatMap((node) => chunkServers.get(node) ?? []),
    wanted,
  );
}

/** Whether one of these replicas is valid. Stops at a damaged one and reports it, so that the next trim does not choose to keep it. */
async function hasValidReplica(control: ControlContext, { chunk, length, nodes }: Omit<Replicas, 'wanted'>): Promise<boolean> {
  for (const node of nodes) {
    const verdict = await verifyReplica(control, chunk, node, length);
    if (verdict.kind === 'good') return true;
    if (isUnusable(verdict)) {
      await reportBadReplica(control, { chunk, node, reason: 'it was to be kept when surplus replicas were removed, but is damaged' });
      return false;
    }
  }
  return false;
}
