import { sql } from 'drizzle-orm';
import { inTransaction, type Queryable, rows } from '../../../base/database.ts';
import { newId } from '../../../base/ids.ts';
import { formatPath } from '../../core/path.ts';
import { bucketTimeMs, isDirectoryOfTrash, TRASH_NAME, trashPaths } from '../../core/trash.ts';
import type { MasterContext } from '../context.ts';
import { sealRemovedLogs } from '../logs/removed-logs.ts';
import { type Inode, walkPaths } from './inodes.ts';
import { lockQuotasForMove, lockTree } from './quotas.ts';
import { rescueReplaced } from './replaced-directories.ts';
import { detachInode, makeDirectories, moveInode } from './tree.ts';

/**
 * Moves an inode to `/.trash/<user>/<time>/…`; for a directory, call `lockTree` first. Each `<time>` directory is called a bucket. Files in the trash
 * count only for the quotas of the root and of the trash. If a file has the name that a directory of the trash needs, the file is renamed.
 */
export async function moveToTrash(tx: Queryable, inode: Inode, names: readonly string[], owner: string, nowMs: number): Promise<void> {
  const paths = trashPaths(owner, nowMs, names, newId());
  const found = await walkPaths(tx, paths);
  const end = found[0]!.at(-1)!;
  if (end.type === 'file' && isDirectoryOfTrash(paths[0]!.slice(0, found[0]!.length - 1))) {
    await moveInode(tx, end, end.parent!, `in-the-way-of-trash-${newId()}`);
    return moveToTrash(tx, inode, names, owner, nowMs);
  }
  const free = paths.findIndex((path, i) => found[i]!.length <= path.length && found[i]!.at(-1)!.type === 'directory');
  // The inode takes the first candidate path that is free. The last candidate has a new id, so it exists only if a user made it on purpose.
  const chosen = free === -1 ? paths.length - 1 : free;
  const path = paths[chosen]!;
  // A bucket covers ten minutes, so the parent often exists already, from another file of the same directory.
  const existingParent = found[chosen]![path.length - 1];
  const parent = existingParent?.id ?? (await makeDirectories(tx, path.slice(0, -1), owner));
  if (inode.type === 'directory') await lockQuotasForMove(tx, inode.parent, parent);
  await moveInode(tx, inode, parent, path.at(-1)!);
}

interface Bucket {
  id: string;
  user: string;
  name: string;
}

/** Detaches the buckets from before `beforeMs`, of one user or of all, for garbage collection to delete. @returns their number */
export async function emptyTrash(
  context: MasterContext,
  { user, beforeMs, isExpiry }: { user?: string; beforeMs: number; isExpiry?: true },
): Promise<number> {
  const { db } = context;
  const [[, trash]] = (await walkPaths(db, [[TRASH_NAME]])) as [Inode[]];
  if (!trash) return 0;
  const buckets = await rows<Bucket>(
    db,
    sql`
      select bucket.id, of.name as user, bucket.name
      from pangu.inodes of join pangu.inodes bucket on bucket.parent = of.id and bucket.type = 'directory'
      where of.parent = ${trash.id} and of.type = 'directory' and (${user ?? null}::text is null or of.name = ${user ?? null})`,
  );
  const due = buckets.filter(({ name }) => (bucketTimeMs(name) ?? Number.POSITIVE_INFINITY) <= beforeMs);
  for (const { user: owner, name, id } of due) {
    const removed = await inTransaction(db, async (tx) => {
      await lockTree(tx);
      const bucket = (await walkPaths(tx, [[TRASH_NAME, owner, name]]))[0]![3];
      if (bucket?.id !== id) return undefined; // Another master has removed it, or a user has moved it out.
      if (isExpiry) await rescueReplaced(tx, formatPath([TRASH_NAME, owner, name]));
      await lockQuotasForMove(tx, bucket.parent, null);
      await detachInode(tx, bucket);
      return bucket;
    });
    if (removed) await sealRemovedLogs(context, removed);
  }
  return due.length;
}
