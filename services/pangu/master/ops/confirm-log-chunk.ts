import { sql } from 'drizzle-orm';
import { rows } from '../../../base/database.ts';
import type { MasterContext, Reply, Request } from '../context.ts';
import { IS_REACHABLE } from '../tree/tree.ts';

/**
 * Tells the primary replica of a log's chunk whether the log continues in it, and records the acknowledged length. This and `endLogChunk` both lock
 * the file's row, so either `endLogChunk` sees the confirmed length, or this call sees that the chunk is being ended (`recovery_until` is set).
 */
export async function confirmLogChunk(
  { db }: MasterContext,
  { chunk, length }: Request<'confirmLogChunk'>,
): Promise<Reply<'confirmLogChunk'>> {
  const found = await rows(
    db,
    sql`
      with file as (
        select i.id from pangu.inodes i
        where i.id = (select file from pangu.chunks where id = ${chunk}) and i.recovery_until is null and ${IS_REACHABLE} for share
      )
      update pangu.chunks c set length = greatest(c.length, ${length}::bigint) from file
      where c.id = ${chunk} and c.file = file.id and c.state = 'open' and c.primary_node is not null returning c.id`,
  );
  return { open: found.length > 0 };
}
