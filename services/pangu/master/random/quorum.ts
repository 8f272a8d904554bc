import { sql } from 'drizzle-orm';
import { type Queryable, rows } from '../../../base/database.ts';
import { PanguError } from '../../contract.ts';
import type { ChunkServers } from '../context.ts';

/**
 * For random-access files opened with `quorum`: refuses writes while only one chunk server is up, as one more failure would lose them; after an
 * outage the others are likely to follow soon. A cluster of two nodes is exempt, and continues with one. Errors: EIO.
 */
export async function assertQuorum(db: Queryable, chunkServers: ChunkServers): Promise<void> {
  if (chunkServers.list().length > 1) return;
  const notDead = await rows<{ id: string }>(db, sql`select id from pangu.nodes where dead_at is null order by id`);
  const away = notDead.map(({ id }) => id).filter((node) => !chunkServers.get(node));
  if (away.length > 1)
    throw new PanguError(
      'EIO',
      `only one chunk server is up; writes continue when one of ${away.join(', ')} is back, or all but one count as dead`,
    );
}
