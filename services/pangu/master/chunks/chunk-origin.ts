import { sql } from 'drizzle-orm';
import { rows } from '../../../base/database.ts';
import type { ChunkOrigin } from '../../core/chunk-origin.ts';
import { pathOf } from '../access/file-access.ts';
import type { MasterContext } from '../context.ts';

/**
 * Loads the origin (owning file, path, offset) that a new replica stores in its header, for recovery without the database. Chunks have no creation
 * time in the tables, so the first gets the file's, and later ones its modification time. Undefined if the file has no path.
 */
export async function loadChunkOrigin(context: MasterContext, chunk: string): Promise<ChunkOrigin | undefined> {
  const path = await pathOf(context, { chunk });
  const [found] = await rows<Omit<ChunkOrigin, 'path'>>(
    context.db,
    sql`
      select i.id as file, i.kind, c.index, c."offset",
        round(extract(epoch from case when c."offset" = 0 then i.created_at else i.modified_at end) * 1000)::float8 as "madeAtMs"
      from pangu.chunks c join pangu.inodes i on i.id = c.file where c.id = ${chunk}`,
  );
  return found && path !== undefined ? { ...found, path } : undefined;
}
