import { sql } from 'drizzle-orm';
import { inTransaction, type Queryable, rows } from '../../../base/database.ts';
import { faultPoint } from '../../../base/fault-points.ts';
import { PanguError } from '../../contract.ts';
import { parsePath } from '../../core/path.ts';
import { closeInBatch, toCloseRequest } from '../batch/batch-close.ts';
import type { MasterContext, Request } from '../context.ts';
import { closeFile, recordChunks } from '../files/close-file.ts';
import { assertEpoch, removedError } from '../files/lease.ts';
import { INODE_COLUMNS, type Inode, inodeAtPath, parentOf, statOf, walkPaths } from '../tree/inodes.ts';
import { detachInode } from '../tree/tree.ts';

/** Records a writer's chunks, and optionally closes the file. Idempotent, because it sets absolute values. A closed file is not changed. */
export async function commit({ db, batched }: MasterContext, request: Request<'commit'>) {
  const { file, chunks, close, epoch, digest } = request;
  const batchable = toCloseRequest(request);
  const closed = batchable && (batched ? await batched.close.add(batchable) : (await closeInBatch(db, [batchable]))[0]);
  if (closed) {
    faultPoint('commit.recorded');
    return statOf(closed);
  }
  return inTransaction(db, async (tx) => {
    const [inode] = await rows<Inode>(
      tx,
      sql`select ${INODE_COLUMNS} from pangu.inodes i where i.id = ${file} and i.type = 'file' for update`,
    );
    if (!inode) throw removedError(file);
    assertEpoch(inode, epoch);
    if (inode.deleted) throw removedError(file);
    if (inode.state === 'closed') return statOf(inode);
    if (chunks.length > 0) await recordChunks(tx, inode, chunks);
    const destination = close && inode.target ? await clearTarget(tx, inode.target) : undefined;
    const updated = close ? await closeFile(tx, file, { destination, digest }) : await updateSize(tx, file);
    faultPoint('commit.recorded');
    return statOf(updated);
  });
}

/** Resolves the path at which a file written in mode `w` is to appear, and removes the old file there. Directories may have moved meanwhile. */
export async function clearTarget(tx: Queryable, path: string): Promise<{ parent: string; name: string }> {
  const parsed = parsePath(path);
  const [inodes] = await walkPaths(tx, [parsed.names]);
  const parent = parentOf(inodes!, parsed, path);
  const old = inodeAtPath(inodes!, parsed, path);
  if (old?.type === 'directory') throw new PanguError('EISDIR', `${path} is a directory`);
  if (old) await detachInode(tx, old);
  return { parent: parent.id, name: parsed.names.at(-1)! };
}

async function updateSize(tx: Queryable, file: string): Promise<Inode> {
  const [inode] = await rows<Inode>(
    tx,
    sql`
      update pangu.inodes i set size = (select coalesce(sum(length), 0) from pangu.chunks where file = ${file}), modified_at = now()
      where i.id = ${file} returning ${INODE_COLUMNS}`,
  );
  return inode!;
}

/** Removes an open file whose writer gave up. Only the writer used it, so `deleted_at` is backdated to skip the grace time of removed files. */
export async function abandon({ db }: MasterContext, { file }: { file: string }) {
  await db.execute(sql`
    update pangu.inodes set parent = null, target = null, deleted_at = to_timestamp(0), writer = null where id = ${file} and type = 'file' and state = 'open'`);
  return {};
}
