import { sql } from 'drizzle-orm';
import { type Queryable, rows } from '../../../base/database.ts';
import type { RandomLocation } from '../../random-contract.ts';
import { REPLICA_NODES, toReplica } from '../chunks/chunks.ts';
import type { MasterContext } from '../context.ts';

/** A chunk of a random-access file, as in the tables. Its `version` and `stamp` (write sequence number) expose stale replicas. */
export interface RandomChunkRow {
  chunk: string;
  file: string;
  index: number;
  /** 0 until the chunk exists on its servers; then the normal chunk size, or less if the chunk still has to be truncated. */
  length: number;
  version: number;
  stamp: number;
  wanted: number;
  minReplicas: number;
  chunkBytes: number;
  epoch: number;
  open: boolean;
  nodes: string[];
}

/** The SQL columns of a `RandomChunkRow`, from the chunk `c` and its inode `i`. */
export const RANDOM_COLUMNS = sql`
  c.id as chunk, c.file, c.index, c.length, c.version, c.stamp, i.replicas as wanted, i.min_replicas as "minReplicas",
  i.chunk_bytes as "chunkBytes", i.epoch, i.state = 'open' as open, ${REPLICA_NODES} as nodes`;

export async function findRandomAccessChunk(db: Queryable, chunk: string): Promise<RandomChunkRow | undefined> {
  const [row] = await rows<RandomChunkRow>(
    db,
    sql`select ${RANDOM_COLUMNS} from pangu.chunks c join pangu.inodes i on i.id = c.file where c.id = ${chunk} and i.kind = 'random'`,
  );
  return row;
}

/** Raises the row's stamp to the writer's, because a writer knows of acknowledged writes before the tables do. */
export function withWriterStamp(row: RandomChunkRow, stamp = 0): RandomChunkRow {
  return { ...row, stamp: Math.max(row.stamp, stamp) };
}

/** Locates a chunk. Rolling a disk back to a stale snapshot takes a restart, so the longest-running server is safest and comes first. */
export function toRandomLocation(context: MasterContext, { chunk, index, version, stamp, wanted, nodes }: RandomChunkRow): RandomLocation {
  const since = (node: string): number => context.chunkServers.get(node)?.registrationOrder ?? Number.MAX_SAFE_INTEGER;
  const ordered = [...nodes].sort().sort((a, b) => since(a) - since(b));
  return { chunk, index, version, stamp, wanted, replicas: ordered.map((node) => toReplica(context, node)) };
}

/** Stamps only increase, so a delayed report changes nothing. */
export async function recordStamps(db: Queryable, file: string, stamps: readonly { chunk: string; stamp: number }[]): Promise<void> {
  if (stamps.length === 0) return;
  await db.execute(sql`
    update pangu.chunks c set stamp = reported.stamp from jsonb_to_recordset(${JSON.stringify(stamps)}::jsonb) as reported (chunk text, stamp bigint)
    where c.id = reported.chunk and c.file = ${file} and c.stamp < reported.stamp`);
}
