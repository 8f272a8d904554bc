import type { ChunkState, FileKind } from './states.ts';

/** A chunk according to the tables at the time of a backup. */
export interface ChunkToSave {
  chunk: string;
  kind: FileKind;
  state: ChunkState;
  /** The length that readers may see. A log may be longer when its chunk is read. */
  length: number;
  capacityBytes: number;
}

/**
 * SQL that lists the chunks that a backup needs, as `ChunkToSave`s. Run it in the transaction that dumps the tables. It omits removed files, and new
 * ones not yet at their path (`target`). Random-access chunks all have full length, so a closed file's last one is cut at the file's size.
 */
export const CHUNKS_TO_SAVE = `
  select c.id as chunk, i.kind, c.state, i.chunk_bytes as "capacityBytes",
    case when i.kind = 'random' and i.state = 'closed' then least(c.length, greatest(i.size - c."offset", 0)) else c.length end as length
  from pangu.chunks c join pangu.inodes i on i.id = c.file
  where i.deleted_at is null and i.target is null and c.length > 0
  order by c.id`;
