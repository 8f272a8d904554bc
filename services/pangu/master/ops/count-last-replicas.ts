import { sql } from 'drizzle-orm';
import { rows } from '../../../base/database.ts';
import type { MasterContext } from '../context.ts';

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
