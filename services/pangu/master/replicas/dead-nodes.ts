import { sql } from 'drizzle-orm';
import { type Queryable, rows } from '../../../base/database.ts';
import type { MasterContext } from '../context.ts';

/** SQL subquery: nodes that have been missing for so long that their replicas no longer count. */
export const DEAD_NODES = sql`(select id from pangu.nodes where dead_at is not null)`;

export async function deadNodes(db: Queryable): Promise<string[]> {
  return (await rows<{ id: string }>(db, sql`select id from pangu.nodes where dead_at is not null order by id`)).map(({ id }) => id);
}

/** The dead nodes, without those that have registered again while the tables still list them as dead. */
export async function stillDeadNodes({ db, chunkServers }: MasterContext): Promise<string[]> {
  return (await deadNodes(db)).filter((node) => chunkServers.get(node) === undefined);
}
