/** RPC methods for a node that will never return. */
import { sql } from 'drizzle-orm';
import { inTransaction, rows } from '../../../base/database.ts';
import { PanguError } from '../../contract.ts';
import type { MasterContext } from '../context.ts';
import { noteDeadNodes } from '../control/missing-nodes.ts';

export async function countLastReplicas({ db, chunkServers }: MasterContext, { node }: { node: string }): Promise<{ chunks: number }> {
  const others = JSON.stringify(chunkServers.list().flatMap(({ id }) => (id === node ? [] : id)));
  const [found] = await rows<{ chunks: number }>(
    db,
    sql`
      select count(*)::int as chunks from pangu.replicas r
      where r.node = ${node} and not exists (select from pangu.replicas o where o.chunk = r.chunk and ${others}::jsonb ? o.node)`,
  );
  return found!;
}

export async function declareDead({ db, chunkServers }: MasterContext, { node }: { node: string }): Promise<object> {
  if (chunkServers.get(node)) throw new PanguError('EINVAL', `the chunk server of ${node} is still up`);
  await inTransaction(db, async (tx) => {
    const changed = await rows(tx, sql`update pangu.nodes set dead_at = now() where id = ${node} and dead_at is null returning id`);
    if (changed.length > 0) await noteDeadNodes(tx, [node], 'removed from the cluster');
  });
  return {};
}
