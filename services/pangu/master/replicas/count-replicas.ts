import { sql } from 'drizzle-orm';
import { type Queryable, rows } from '../../../base/database.ts';

/** A condition on the chunk `c`. The masters don't know the length of a log's open chunk. */
export const MAY_HOLD_DATA = sql`(c.length > 0 or c.primary_node is not null and c.state = 'open')`;

/**
 * Groups the chunks that hold data by their number of replicas on the nodes `up`, and those with one replica also by its node. `nodes` are those of
 * one chunk of the group. Unlike a repair, this includes chunks that are being written.
 */
export function countReplicas(
  db: Queryable,
  up: readonly string[],
): Promise<{ nodes: string[]; chunks: number; isUnreplicated: boolean }[]> {
  return rows(
    db,
    sql`
      with live as (
        select chunk, count(*) as replicas, min(node) as node from pangu.replicas
        where node in (select jsonb_array_elements_text(${JSON.stringify(up)}::jsonb)) group by chunk
      ),
      groups as (
        select min(c.id) as example, count(*)::int as chunks, i.replicas = 1 as "isUnreplicated"
        from pangu.chunks c join pangu.inodes i on i.id = c.file and i.deleted_at is null left join live on live.chunk = c.id
        where ${MAY_HOLD_DATA}
        group by i.replicas = 1, live.replicas, case when live.replicas = 1 then live.node end
      )
      select chunks, "isUnreplicated", (select coalesce(json_agg(node order by node), '[]') from pangu.replicas
        where chunk = example and ${JSON.stringify(up)}::jsonb ? node) as nodes
      from groups`,
  );
}
