import { type SQL, sql } from 'drizzle-orm';
import type { MasterContext } from '../context.ts';
import { DEAD_NODES } from './dead-nodes.ts';

/** SQL condition: chunk `c` of file `i` has fewer replicas than the file's replica count, or than the usable servers if those are fewer. */
export function lacksReplicas({ chunkServers }: MasterContext): SQL {
  const usableServers = chunkServers.list().filter(({ draining }) => !draining).length;
  return sql`(select count(*) from pangu.replicas r where r.chunk = c.id and r.node not in ${DEAD_NODES}) < least(i.replicas, ${usableServers}::int)`;
}
