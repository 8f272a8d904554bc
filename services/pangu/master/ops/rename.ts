import type { Queryable } from '../../../base/database.ts';
import { PanguError } from '../../contract.ts';
import { isWithin, parsePath } from '../../core/path.ts';
import { checkFilePath } from '../../core/trash.ts';
import type { MasterContext } from '../context.ts';
import { REQUEST_KEEP_MS, transactOnce } from '../once.ts';
import { type Inode, inodeAtPath, parentOf, walkPaths } from '../tree/inodes.ts';
import { lockQuotasForMove, lockTree } from '../tree/quotas.ts';
import { detachInode, moveInode, removeEmptyDirectory } from '../tree/tree.ts';

/**
 * Changes the parent and name of one row. Two moves that are each valid, /a into /b and /b into /a, would together create a cycle. So directories are
 * moved one at a time, and each move checks the tree again when it has the lock. `transactOnce` skips a request that already ran.
 */
export async function rename({ db }: MasterContext, request: { requestId: string; from: string; to: string }) {
  const { requestId, from, to } = request;
  const source = parsePath(from);
  const target = parsePath(to);
  await transactOnce(db, requestId, REQUEST_KEEP_MS, async (tx) => {
    let found = await walkPaths(tx, [source.names, target.names]);
    if (inodeAtPath(found[0]!, source, from)?.type === 'directory') {
      await lockTree(tx);
      found = await walkPaths(tx, [source.names, target.names]);
    }
    parentOf(found[0]!, source, from);
    const moving = inodeAtPath(found[0]!, source, from);
    if (!moving) throw new PanguError('ENOENT', `${from} does not exist`);
    const parent = parentOf(found[1]!, target, to);
    const existing = inodeAtPath(found[1]!, { ...target, directory: false }, to);
    if (moving.id === existing?.id) return;
    if (moving.type === 'directory' && isWithin(target.names, source.names)) throw new PanguError('EINVAL', `${to} is inside ${from}`);
    if (moving.type === 'file' && target.directory) throw new PanguError('ENOTDIR', `${to} names a directory, but ${from} is a file`);
    if (moving.type === 'file') checkFilePath(target.names);
    if (moving.type === 'directory') await lockQuotasForMove(tx, moving.parent, parent.id);
    if (existing) await removeExisting(tx, moving, existing, to);
    await moveInode(tx, moving, parent.id, target.names.at(-1)!);
  });
  return {};
}

async function removeExisting(tx: Queryable, moving: Inode, existing: Inode, to: string): Promise<void> {
  if (existing.type === 'directory') {
    if (moving.type === 'file') throw new PanguError('EISDIR', `${to} is a directory`);
    await removeEmptyDirectory(tx, existing, to);
  } else {
    if (moving.type === 'directory') throw new PanguError('ENOTDIR', `${to} is a file`);
    await detachInode(tx, existing);
  }
}
