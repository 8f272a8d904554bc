/** The database steps that record a file's chunks and close it, shared by a writer's `commit` and by the recovery after a failed writer. */
import { sql } from 'drizzle-orm';
import { type Queryable, rows } from '../../../base/database.ts';
import { PanguError } from '../../contract.ts';
import { discardChunks, discardReplicas } from '../chunks/chunks.ts';
import type { Request } from '../context.ts';
import { INODE_COLUMNS, type Inode } from '../tree/inodes.ts';

/** Records the reported state of an open file's chunks. A chunk can only grow until sealed. Errors: EINVAL, EIO (a chunk has no replica). */
export async function recordChunks(tx: Queryable, inode: Inode, chunks: Request<'commit'>['chunks']): Promise<void> {
  if (chunks.some((chunk) => chunk.length > inode.chunkBytes))
    throw new PanguError('EINVAL', `a chunk is longer than ${inode.chunkBytes} bytes`);
  const updated = await rows(
    tx,
    sql`
      update pangu.chunks c set "offset" = w."offset", length = w.length, state = w.state
      from jsonb_to_recordset(${JSON.stringify(chunks)}::jsonb) as w (chunk text, "offset" bigint, length bigint, state text)
      where c.id = w.chunk and c.file = ${inode.id}
        and case c.state when 'open' then w.length >= c.length else w.length = c.length and w."offset" = c."offset" end
      returning c.id`,
  );
  if (updated.length !== chunks.length)
    throw new PanguError('EINVAL', 'a chunk does not belong to this file, or was sealed with another length');

  const lost = chunks.flatMap(({ chunk, lost }) => lost.map((node) => ({ chunk, node })));
  if (lost.length === 0) return;
  await discardReplicas(tx, lost, { kind: 'replicaMissed', cause: `a writer of file ${inode.id} continued without it` });
  const orphans = await rows<{ id: string }>(
    tx,
    sql`
      select c.id from pangu.chunks c join jsonb_to_recordset(${JSON.stringify(lost)}::jsonb) as l (chunk text) on l.chunk = c.id
      where not exists (select 1 from pangu.replicas r where r.chunk = c.id) limit 1`,
  );
  if (orphans.length > 0)
    throw new PanguError('EIO', `no replica of chunk ${orphans[0]!.id} is left`, { details: { chunk: orphans[0]!.id } });
}

/**
 * Closes the file, and moves it to `destination` if given. Its lease epoch stays the same until the next writer. In the SQL, `tiles.whole` means that
 * all chunks are sealed and cover the file without gaps or overlaps. Errors: EINVAL.
 */
export async function closeFile(
  tx: Queryable,
  file: string,
  { destination, digest }: { destination?: { parent: string; name: string } | undefined; digest?: string | undefined } = {},
): Promise<Inode> {
  const moved = destination ? sql`, parent = ${destination.parent}, name = ${destination.name}, target = null` : sql``;
  const close = () =>
    rows<Inode>(
      tx,
      sql`
        update pangu.inodes i set state = 'closed', writer = null, recovery_until = null, size = tiles.size, modified_at = now(),
          digest = ${digest ?? null} ${moved}
        from (
          select coalesce(sum(length), 0)::bigint as size, coalesce(bool_and(state = 'sealed' and "offset" = before), true) as whole
          from (
            select length, state, "offset", coalesce(sum(length) over (order by "offset", length rows between unbounded preceding and 1 preceding), 0) as before
            from pangu.chunks where file = ${file}
          ) chunk
        ) tiles
        where i.id = ${file} and tiles.whole
        returning ${INODE_COLUMNS}`,
    );
  let [inode] = await close();
  if (!inode) {
    // Delete chunks that were allocated but not used; otherwise the file would not be complete.
    const unused = await rows<{ id: string }>(tx, sql`select id from pangu.chunks where file = ${file} and state = 'open' and length = 0`);
    await discardChunks(
      tx,
      unused.map(({ id }) => id),
    );
    [inode] = await close();
  }
  if (!inode) throw new PanguError('EINVAL', 'the chunks of the file leave a gap, overlap or are not sealed');
  return inode;
}
