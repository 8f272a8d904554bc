/** Builds and inserts the rows of a new append-only file, for both the single and the batched `create`. */
import { type SQL, sql } from 'drizzle-orm';
import type { z } from 'zod';
import { type Database, rows } from '../../../base/database.ts';
import type { masterService } from '../../master-contract.ts';
import { type PlacedChunk, toReplica } from '../chunks/chunks.ts';
import type { MasterContext } from '../context.ts';

type Request = z.output<(typeof masterService.methods.create)['request']>;
export type CreateReply = z.output<(typeof masterService.methods.create)['response']>;

export type NewFile = ReturnType<typeof newFile>;

/** Mode `wx`: the file is at its path at once. Mode `w`: it stays hidden until it is closed, and `target` has its future path. */
export function newFile(request: Request, at: { parent: string; name: string; chunkBytes: number; owner: string }, placed: PlacedChunk) {
  const { file, path, mode, replicas, minReplicas = 1, writer = null } = request;
  const location = mode === 'wx' ? { parent: at.parent, target: null } : { parent: null, target: path };
  return { id: file, ...at, ...location, replicas, minReplicas, writer, ...placed };
}

/** Inserts files, chunks and replicas in one statement, in a fixed order so that two masters cannot deadlock. @returns the new files' ids */
export async function insertFiles(db: Database, files: readonly NewFile[], onConflict: SQL): Promise<ReadonlySet<string>> {
  const made = await rows<{ id: string }>(
    db,
    sql`
      with requested as materialized (
        select * from jsonb_to_recordset(${JSON.stringify(files)}::jsonb) as requested (
          id text, parent text, name text, "chunkBytes" int, replicas int, "minReplicas" int, target text, owner text, writer text, chunk text, nodes jsonb
        )
      ), file as (
        insert into pangu.inodes (id, parent, name, type, state, chunk_bytes, replicas, min_replicas, target, owner, writer, epoch)
        select id, parent, name, 'file', 'open', "chunkBytes", replicas, "minReplicas", target, owner, writer, 1 from requested order by parent, name collate "C"
        ${onConflict} returning id
      ), chunk as (
        insert into pangu.chunks (id, file, index) select requested.chunk, file.id, 0 from file join requested on requested.id = file.id returning id
      ), replica as (
        insert into pangu.replicas (chunk, node)
        select chunk.id, node from chunk join requested on requested.chunk = chunk.id cross join jsonb_array_elements_text(requested.nodes) node
      )
      select id from file`,
  );
  return new Set(made.map(({ id }) => id));
}

export function toCreateReply(context: MasterContext, { chunk, nodes, chunkBytes }: NewFile): CreateReply {
  return { chunk, index: 0, replicas: nodes.map((node) => toReplica(context, node)), epoch: 1, chunkBytes };
}
