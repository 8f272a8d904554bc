import { sql } from 'drizzle-orm';
import { rows } from '../../../base/database.ts';
import { PanguError } from '../../contract.ts';
import type { ChunkState, FileKind } from '../../core/states.ts';
import type { Replica } from '../../master-contract.ts';
import { toReplica } from '../chunks/chunks.ts';
import type { MasterContext } from '../context.ts';
import { resolveLogLength } from '../logs/resolve-log-length.ts';

interface ChunkRow {
  file: string | null;
  kind: FileKind | null;
  state: ChunkState | null;
  length: number | null;
  version: number;
  stamp: number;
  nodes: string[];
  /** Nodes that have yet to delete their file of the chunk. */
  leftOn: string[];
}

interface ReadableChunk {
  chunk: string;
  kind?: FileKind;
  length?: number;
  version: number;
  stamp: number;
  replicas: Replica[];
  ticket?: string;
}

/** Tells a backup where a chunk can be read, even if its file was removed meanwhile (backup-contract.ts). */
export async function findChunk(context: MasterContext, { chunk }: { chunk: string }): Promise<ReadableChunk> {
  const row = await readChunkRow(context, chunk);
  const acknowledgedLength = await endOfOpenLog(context, chunk, row);
  // `ended` means that asking for the length has sealed the log's open chunk, so its row has changed and is read again.
  const { kind, length, version, stamp, nodes, leftOn } = acknowledgedLength === 'ended' ? await readChunkRow(context, chunk) : row;
  // Replicas that await deletion (`leftOn`) are readable too, except for a random-access file that still exists: there they have missed writes.
  const readable = kind === 'random' ? nodes : [...nodes, ...leftOn];
  if (readable.length === 0) throw new PanguError('ENOENT', `no server has any data of chunk ${chunk}`, { details: { chunk } });
  return {
    chunk,
    ...(kind === null ? {} : { kind }),
    ...(length === null ? {} : { length: typeof acknowledgedLength === 'number' ? acknowledgedLength : length }),
    version,
    stamp,
    replicas: readable.map((node) => toReplica(context, node)),
  };
}

/** Gets the acknowledged length of a log's open chunk from its primary, because masters learn it late. Undefined for other or empty chunks. */
async function endOfOpenLog(context: MasterContext, chunk: string, row: ChunkRow): Promise<number | 'ended' | undefined> {
  if (row.kind !== 'log' || row.state !== 'open' || row.length === 0) return undefined;
  const { settled, length } = await resolveLogLength(context, row.file!, chunk);
  if (settled) return length ?? 'ended';
  throw new PanguError('EIO', `no server can tell which records of chunk ${chunk} were acknowledged`, { details: { chunk } });
}

async function readChunkRow({ db }: MasterContext, chunk: string): Promise<ChunkRow> {
  const [found] = await rows<ChunkRow>(
    db,
    sql`
      select c.file, i.kind, c.state, c.length, coalesce(c.version, 0) as version, coalesce(c.stamp, 0) as stamp,
        (select coalesce(json_agg(r.node), '[]') from pangu.replicas r where r.chunk = wanted.id) as nodes,
        (select coalesce(json_agg(g.node), '[]') from pangu.garbage g where g.chunk = wanted.id) as "leftOn"
      from (select ${chunk}::text as id) wanted left join pangu.chunks c on c.id = wanted.id left join pangu.inodes i on i.id = c.file`,
  );
  return found!;
}
