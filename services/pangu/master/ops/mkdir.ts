import { inTransaction } from '../../../base/database.ts';
import { PanguError } from '../../contract.ts';
import { parsePath } from '../../core/path.ts';
import type { MasterContext, Request } from '../context.ts';
import { REQUEST_KEEP_MS, transactOnce } from '../once.ts';
import { inodeAtPath, parentOf, walkPaths } from '../tree/inodes.ts';
import { insertDirectory, makeDirectories } from '../tree/tree.ts';

/** Creates a directory. `walkPaths` returns the inodes along a path, and `transactOnce` skips a retry with the same `requestId`. */
export async function mkdir({ db }: MasterContext, { requestId, path, recursive }: Request<'mkdir'>, owner = '') {
  const parsed = parsePath(path);
  if (recursive) {
    await inTransaction(db, async (tx) => {
      const [inodes] = await walkPaths(tx, [parsed.names]);
      const existing = inodeAtPath(inodes!, { ...parsed, directory: false }, path);
      if (existing?.type === 'file') throw new PanguError('EEXIST', `${path} is a file`);
      if (!existing) await makeDirectories(tx, parsed.names, owner);
    });
    return {};
  }
  await transactOnce(db, requestId, REQUEST_KEEP_MS, async (tx) => {
    const [inodes] = await walkPaths(tx, [parsed.names]);
    if (inodeAtPath(inodes!, { ...parsed, directory: false }, path)) throw new PanguError('EEXIST', `${path} exists`);
    await insertDirectory(tx, parentOf(inodes!, parsed, path).id, parsed.names.at(-1)!, owner);
  });
  return {};
}
