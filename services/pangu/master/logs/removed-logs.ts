import { sql } from 'drizzle-orm';
import { rows } from '../../../base/database.ts';
import { REPLICA_NODES } from '../chunks/chunks.ts';
import { sealOnAllReplicas } from '../chunks/seal-replicas.ts';
import type { MasterContext } from '../context.ts';
import type { Inode } from '../tree/inodes.ts';
import { IS_REACHABLE } from '../tree/tree.ts';

/**
 * Seals the open chunks of removed log files. Otherwise their writers, which call a master only when a chunk ends, would keep writing unreadable
 * records; after the seal they ask for the next chunk and learn of the removal. `removed` is one log, or a directory with all logs below it. Without
 * it, this covers all directly removed logs: garbage collection does so for logs that another file replaced, and after a master's failure.
 */
export async function sealRemovedLogs(context: MasterContext, removed?: Inode): Promise<void> {
  if (removed?.type === 'file' && removed.kind !== 'log') return;
  // There are few open logs, but a directory can be large. So start from the logs, and check whether each is still reachable from the root.
  const condition = !removed
    ? sql`i.deleted_at is not null`
    : removed.type === 'directory'
      ? sql`not ${IS_REACHABLE}`
      : sql`i.id = ${removed.id}`;
  const open = await rows<{ chunk: string; nodes: string[] }>(
    context.db,
    sql`
      select c.id as chunk, ${REPLICA_NODES} as nodes from pangu.chunks c join pangu.inodes i on i.id = c.file
      where c.state = 'open' and c.primary_node is not null and ${condition}`,
  );
  await Promise.all(open.map(({ chunk, nodes }) => sealOnAllReplicas(context, chunk, nodes)));
}
