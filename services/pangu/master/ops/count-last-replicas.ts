import { sql } from 'drizzle-orm';
import { rows } from '../../../base/database.ts';
import type { MasterContext } from '../context.ts';
import { MAY_HOLD_DATA } from '../replicas/count-replicas.ts';

/** Leaves out empty chunks and those of deleted files, which are never repaired. */
export async function countLastReplicas({ db, chunkServers }: MasterContext, { node }: { node: string }): Promise<{ chunks: number }> {
  const others = JSON.stringify(chunkServers.list().flatMap(({ id }) => (id === node ? [] : id)));
  const [found] = await rows<{ chunks: number }>(
    db,
    sql`
      select count(*)::int as chunks from pangu.replicas r
        join pangu.chunks c on c.id = r.chunk join pangu.inodes i on i.id = c.file and i.deleted_at is null
      where r.node = ${node} and (${MAY_HOLD_DATA} or i.kind = 'random')
        and not exists (select from pangu.replicas o where o.chunk = r.chunk and ${others}::jsonb ? o.node)`,
  );
  return found!;
}
