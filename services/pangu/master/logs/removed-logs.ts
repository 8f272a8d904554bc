import { sql } from 'drizzle-orm';
import { rows } from '../../../base/database.ts';
import { REPLICA_NODES } from '../chunks/chunks.ts';
import { sealOnAllReplicas } from '../chunks/seal-replicas.ts';
import type { MasterContext } from '../context.ts';
import type { Inode } from '../tree/inodes.ts';
import { IS_REACHABLE } from '../tree/tree.ts';

/**
 * Seals the open chunks of removed log files. Writers call a master only when their chunk ends, so they would keep writing records that cannot be
 * read. When the chunk is sealed, they ask for the next one and learn that the log was removed. `removed`: this log, or a directory with all logs
 * below it. Without it: all logs that were removed themselves; garbage collection uses this for logs that were replaced by another file, and after a
 * failure of a master.
 */
export async function sealRemovedLogs(context: MasterContext, removed?: Inode): Promise<void> {
  if (removed?.type === 'file' && removed.kind !== 'log') return;
  // There are only few open logs, but a directory can be large. So start from the logs and go up.
  const which = !removed
    ? sql`i.deleted_at is not null`
    : removed.type === 'directory'
      ? sql`not ${IS_REACHABLE}`
      : sql`i.id = ${removed.id}`;
  const open = await rows<{ chunk: string; nodes: string[] }>(
    context.db,
    sql`
      select c.id as chunk, ${REPLICA_NODES} as nodes from pangu.chunks c join pangu.inodes i on i.id = c.file
      where c.state = 'open' and c.primary_node is not null and ${which}`,
  );
  await Promise.all(open.map(({ chunk, nodes }) => sealOnAllReplicas(context, chunk, nodes)));
}
