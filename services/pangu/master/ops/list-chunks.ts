import { sql } from 'drizzle-orm';
import { rows } from '../../../base/database.ts';
import type { HeldReplica } from '../../master-contract.ts';
import { MANAGED_BY_MASTERS, REPLICA_NODES } from '../chunks/chunks.ts';
import type { MasterContext, Reply, Request } from '../context.ts';
import { lacksReplicas } from '../replicas/lacks-replicas.ts';

/** Lists the replicas on a node, for drain and balance. `lacking`: under-replicated. Chunks that no writer is writing count as sealed. */
export async function heldReplicas(
  context: MasterContext,
  { node, after = '', limit }: Request<'heldReplicas'>,
): Promise<Reply<'heldReplicas'>> {
  const found = await rows<HeldReplica>(
    context.db,
    sql`
      select c.id as chunk, c.length, case when ${MANAGED_BY_MASTERS} then 'sealed' else c.state end as state, i.deleted_at is not null as removed,
        ${lacksReplicas(context)} as lacking, ${REPLICA_NODES} as nodes
      from pangu.replicas held join pangu.chunks c on c.id = held.chunk join pangu.inodes i on i.id = c.file
      where held.node = ${node} and held.chunk > ${after} order by held.chunk limit ${limit + 1}`,
  );
  return { replicas: found.slice(0, limit), more: found.length > limit };
}

/** Lists the ids of a node's chunks. Empty chunks are omitted: they may be allocated but not written yet. */
export async function heldChunks({ db }: MasterContext, { node, after = '', limit }: Request<'heldChunks'>): Promise<Reply<'heldChunks'>> {
  const found = await rows<{ chunk: string }>(
    db,
    sql`
      select r.chunk from pangu.replicas r join pangu.chunks c on c.id = r.chunk
      where r.node = ${node} and r.chunk > ${after} and c.length > 0 order by r.chunk limit ${limit + 1}`,
  );
  return { chunks: found.slice(0, limit).map(({ chunk }) => chunk), more: found.length > limit };
}

/** Lists the chunks with too few replicas. `MANAGED_BY_MASTERS` leaves out chunks that are being written, whose writers manage the replicas. */
export async function underReplicated(
  context: MasterContext,
  { after = '', limit }: Request<'underReplicated'>,
): Promise<Reply<'underReplicated'>> {
  const found = await rows<{ chunk: string }>(
    context.db,
    sql`
      select c.id as chunk from pangu.chunks c join pangu.inodes i on i.id = c.file
      where ${MANAGED_BY_MASTERS} and i.deleted_at is null and c.id > ${after} and ${lacksReplicas(context)}
      order by c.id limit ${limit + 1}`,
  );
  return { chunks: found.slice(0, limit).map(({ chunk }) => chunk), more: found.length > limit };
}
