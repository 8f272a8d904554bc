import { systemClock } from '../../../base/clock.ts';
import { hasCode } from '../../../base/errors.ts';
import { PanguError } from '../../contract.ts';
import { parsePath } from '../../core/path.ts';
import { isDirectoryOfTrash, isInTrash } from '../../core/trash.ts';
import type { MasterContext, Request } from '../context.ts';
import { sealRemovedLogs } from '../logs/removed-logs.ts';
import { REQUEST_KEEP_MS, transactOnce } from '../once.ts';
import { trashRetentionMs } from '../settings.ts';
import { type Inode, inodeAtPath, parentOf, walkPaths } from '../tree/inodes.ts';
import { lockQuotasForMove, lockTree } from '../tree/quotas.ts';
import { moveToTrash } from '../tree/trash.ts';
import { detachInode, removeEmptyDirectory } from '../tree/tree.ts';

/**
 * Removes a path by moving it to the trash, unless `skipTrash` is set, or the path is already in the trash or is an empty directory. A file that is
 * open for writing is moved too, and its writer can continue. If the move exceeds a quota of the trash, it fails and nothing is removed. `what` says
 * what the path may be: a `file`, `one` file or empty directory, or a whole `tree`.
 */
export async function remove(context: MasterContext, { requestId, path, what, force, skipTrash }: Request<'remove'>, owner = '') {
  const parsed = parsePath(path);
  const removed = await transactOnce(context.db, requestId, REQUEST_KEEP_MS, async (tx) => {
    let [[inodes], retentionMs] = await Promise.all([walkPaths(tx, [parsed.names]), skipTrash ? 0 : trashRetentionMs(tx)]);
    if (what === 'tree' && inodes!.length > parsed.names.length && inodes!.at(-1)!.type === 'directory') {
      await lockTree(tx);
      [inodes] = await walkPaths(tx, [parsed.names]);
    }
    let inode: Inode | undefined;
    try {
      parentOf(inodes!, parsed, path);
      inode = inodeAtPath(inodes!, parsed, path);
      if (!inode) throw new PanguError('ENOENT', `${path} does not exist`);
    } catch (error) {
      if (force && hasCode(error, 'ENOENT', 'ENOTDIR')) return;
      throw error;
    }
    if (inode.type === 'directory' && what === 'file') throw new PanguError('EISDIR', `${path} is a directory`);
    if (inode.type === 'directory' && what === 'one') return removeEmptyDirectory(tx, inode, path);
    if (!skipTrash && inode.type === 'directory' && isDirectoryOfTrash(parsed.names))
      throw new PanguError('EINVAL', `${path} belongs to the trash: empty the trash, or skip it, to delete its files permanently`);
    if (retentionMs > 0 && !isInTrash(parsed.names)) return moveToTrash(tx, inode, parsed.names, owner, systemClock.nowMs());
    if (inode.type === 'directory') await lockQuotasForMove(tx, inode.parent, null);
    await detachInode(tx, inode);
    return inode;
  });
  if (removed) await sealRemovedLogs(context, removed);
  return {};
}
