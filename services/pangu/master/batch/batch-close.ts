import { sql } from 'drizzle-orm';
import type { z } from 'zod';
import { type Database, rows } from '../../../base/database.ts';
import type { masterService } from '../../master-contract.ts';
import { INODE_COLUMNS, type Inode, singleRowHint } from '../tree/inodes.ts';
import { commitHiddenInBatch } from './batch-commit-hidden.ts';

type Request = z.output<(typeof masterService.methods.commit)['request']>;

export interface CloseRequest {
  readonly file: string;
  readonly epoch: number;
  readonly chunk: string;
  readonly length: number;
  readonly digest?: string | undefined;
}

/** Converts a `commit` request for the batched fast path; undefined unless it closes a file of one sealed chunk without lost replicas. */
export function toCloseRequest({ file, chunks, close, epoch, digest }: Request): CloseRequest | undefined {
  const [written, ...more] = chunks;
  if (!close || !written || more.length > 0 || epoch === undefined) return undefined;
  const { chunk, offset, length, state, lost } = written;
  return state === 'sealed' && offset === 0 && length > 0 && lost.length === 0 ? { file, epoch, chunk, length, digest } : undefined;
}

/**
 * Closes a batch of small files, each with one chunk and written by its creator. For files that are already at their path, one statement instead of
 * five does all checks and changes. Hidden files, which appear at their `target` only when closed, are handled afterwards.
 *
 * The statement does not see a chunk that is added while it waits for a row lock. That is safe: this writer created all its chunks before closing, so
 * such a chunk belongs to a writer with another epoch, and the epoch is checked. A locked row keeps its `ctid` (physical address), so the update
 * finds it by that. `singleRowHint` makes Postgres's planner look rows up by key.
 * @returns each file's inode, or undefined if a condition is not met; the unbatched transaction then reports which
 */
export async function closeInBatch(db: Database, requests: CloseRequest[]): Promise<(Inode | undefined)[]> {
  const closed = await closeAtPaths(db, requests);
  const left = requests.filter(({ file }) => !closed.has(file));
  for (const inode of left.length > 0 ? await commitHiddenInBatch(db, left) : []) if (inode) closed.set(inode.id, inode);
  return requests.map(({ file }) => closed.get(file));
}

async function closeAtPaths(db: Database, requests: CloseRequest[]): Promise<Map<string, Inode>> {
  const closed = await rows<Inode>(
    db,
    sql`
      with requested as materialized (
        select * from jsonb_to_recordset(${JSON.stringify(requests)}::jsonb) as requested (file text, epoch bigint, chunk text, length bigint, digest text)
        where ${sql.raw(singleRowHint('file'))} order by file
      ), file as materialized (
        select i.id, i.row_id, requested.chunk, requested.length, requested.digest from requested cross join lateral (
          select i.id, i.ctid as row_id from pangu.inodes i
          where i.id = requested.file and i.type = 'file' and i.kind = 'append' and i.state = 'open' and i.deleted_at is null and i.target is null
            and i.epoch = requested.epoch and i.chunk_bytes >= requested.length
          limit 1 for update
        ) i
      ), chunk as (
        update pangu.chunks c set "offset" = 0, length = file.length, state = 'sealed' from file
        where c.id = file.chunk and c.file = file.id and c.state = 'open' and c.length <= file.length
          and not exists (select 1 from pangu.chunks other where other.file = file.id and other.id <> c.id)
        returning file.row_id, file.length, file.digest
      )
      update pangu.inodes i set state = 'closed', writer = null, recovery_until = null, size = chunk.length, digest = chunk.digest, modified_at = now()
      from chunk where i.ctid = chunk.row_id
      returning ${INODE_COLUMNS}`,
  );
  return new Map(closed.map((inode) => [inode.id, inode]));
}
