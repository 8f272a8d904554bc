import { sql } from 'drizzle-orm';
import { inTransaction, type Queryable, rows } from '../../../base/database.ts';
import { PanguError } from '../../contract.ts';
import { discardChunks, REPLICA_NODES } from '../chunks/chunks.ts';
import type { MasterContext, Reply, Request } from '../context.ts';
import { assertEpoch, removedError } from '../files/lease.ts';
import { REQUEST_KEEP_MS } from '../once.ts';
import { awaitLocationExpiry, retireReplicas } from '../random/retire.ts';
import { INODE_COLUMNS, type Inode } from '../tree/inodes.ts';

interface Lease {
  file: string;
  epoch: number;
}

/**
 * Shortens a random-access file. One transaction sets the size and deletes the rows of chunks after the end. A written chunk's row normally has its
 * capacity as `length`, so a lower one marks the last chunk as still to be truncated (`cutting`). The writer then truncates it, or a later recovery
 * does; until then, nobody reads beyond the end. The lease's epoch increases, so that delayed reports of a larger size are refused. The deleted
 * chunks are removed from their servers before this returns, so that clients with cached locations cannot read them.
 */
export async function randomTruncate(
  context: MasterContext,
  { requestId, file, epoch, length }: Request<'randomTruncate'>,
): Promise<Reply<'randomTruncate'>> {
  const requestKey = `truncate:${file}:${requestId}`;
  const outcome = await inTransaction(context.db, async (tx) => {
    const inode = await lockOpenRandomFile(tx, file);
    const cutAt = length % inode.chunkBytes;
    const last = Math.floor(length / inode.chunkBytes);
    const earlierCalls = await rows(tx, sql`select 1 from pangu.requests where id = ${requestKey}`);
    if (earlierCalls.length > 0) {
      const cut = await rows(
        tx,
        sql`select 1 from pangu.chunks where file = ${file} and index = ${last} and length = ${cutAt} and ${cutAt}::bigint > 0`,
      );
      return { epoch: inode.epoch, cutting: cut.length > 0, gone: [], again: true };
    }
    assertEpoch(inode, epoch);
    await tx.execute(sql`
      insert into pangu.requests (id, keep_until) values (${requestKey}, now() + make_interval(secs => ${REQUEST_KEEP_MS / 1000}))`);
    await tx.execute(
      sql`update pangu.inodes set size = ${length}, reserved = null, epoch = epoch + 1, modified_at = now() where id = ${file}`,
    );
    const discarded = await rows<{ chunk: string; nodes: string[] }>(
      tx,
      sql`
        select c.id as chunk, ${REPLICA_NODES} as nodes from pangu.chunks c
        where c.file = ${file} and c.index >= ${cutAt > 0 ? last + 1 : last}`,
    );
    await discardChunks(
      tx,
      discarded.map(({ chunk }) => chunk),
    );
    const cut =
      cutAt === 0
        ? []
        : await rows(
            tx,
            sql`update pangu.chunks set length = least(length, ${cutAt}) where file = ${file} and index = ${last} and length > 0 returning id`,
          );
    return { epoch: inode.epoch + 1, cutting: cut.length > 0, gone: discarded, again: false };
  });
  await Promise.all(outcome.gone.map(({ chunk, nodes }) => retireReplicas(context, chunk, nodes)));
  // This is a retry, and the first attempt may still be removing the chunks. So wait until clients' cached locations have expired.
  if (outcome.again) await awaitLocationExpiry();
  return { epoch: outcome.epoch, cutting: outcome.cutting };
}

/** Called when the writer has truncated the last chunk on its servers: clears the pending truncation in the chunk's row. */
export async function randomCutDone({ db }: MasterContext, { file, epoch, length }: Lease & { length: number }) {
  await inTransaction(db, async (tx) => {
    const inode = await lockOpenRandomFile(tx, file);
    assertEpoch(inode, epoch);
    const index = Math.floor(length / inode.chunkBytes);
    await tx.execute(sql`
      update pangu.chunks set length = ${inode.chunkBytes} where file = ${file} and index = ${index} and length = ${length % inode.chunkBytes} and length > 0`);
  });
  return {};
}

export async function lockOpenRandomFile(tx: Queryable, file: string): Promise<Inode> {
  const [inode] = await rows<Inode>(
    tx,
    sql`select ${INODE_COLUMNS} from pangu.inodes i where i.id = ${file} and i.kind = 'random' for update`,
  );
  if (!inode || inode.deleted) throw removedError(file);
  if (inode.state !== 'open') throw new PanguError('EBADF', 'the file is closed');
  return inode;
}
