import { sql } from 'drizzle-orm';
import { type Queryable, rows } from '../../../base/database.ts';
import { inBatches } from '../../../base/in-batches.ts';
import type { ChunkToRestore } from '../../chunk/restore/restore-chunks.ts';
import type { StoredChunk } from '../../client/chunk-object.ts';
import type { ChunkOrigin } from '../../core/chunk-origin.ts';

const BATCH = 1_000;

/**
 * Looks up the chunks of a backup in the restored tables, for `restoreChunks`: the nodes that should have them, and the files to which they belong.
 * Chunks that are in no table are omitted.
 */
export async function* locateChunksToRestore(
  db: Queryable,
  chunks: AsyncIterable<StoredChunk> | Iterable<StoredChunk>,
): AsyncGenerator<ChunkToRestore> {
  for await (const batch of inBatches(chunks, BATCH)) {
    const ids = JSON.stringify(batch.map(({ chunk }) => chunk));
    const found = await rows<ChunkOrigin & { chunk: string; nodes: string[] }>(
      db,
      sql`
        select c.id as chunk, i.id as file, i.kind, pangu.path_of(i.id) as path, c.index, c."offset",
          (extract(epoch from i.created_at) * 1000)::float8 as "madeAtMs",
          (select json_agg(r.node) from pangu.replicas r where r.chunk = c.id) as nodes
        from pangu.chunks c join pangu.inodes i on i.id = c.file
        where c.id in (select jsonb_array_elements_text(${ids}::jsonb)) and exists (select from pangu.replicas r where r.chunk = c.id)`,
    );
    const byChunk = new Map(found.map(({ chunk, nodes, ...origin }) => [chunk, { nodes, origin }]));
    for (const stored of batch) {
      const row = byChunk.get(stored.chunk);
      if (row) yield { stored, ...row };
    }
  }
}
