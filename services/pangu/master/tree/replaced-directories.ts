/**
 * Keeps a directory that a publication has replaced, for an undo. It moves to `REPLACED_DIRECTORY/<its id>/old`, where repairs and backups cover it.
 * One that has gone to the trash moves there only when its time in the trash is over. The files that skipped tasks have taken from it are part of
 * the new directory, and an undo moves them back.
 */

import { createHash } from 'node:crypto';
import { sql } from 'drizzle-orm';
import { type Queryable, rows } from '../../../base/database.ts';
import { ignoreCodes } from '../../../base/errors.ts';
import { parsePath } from '../../core/path.ts';
import { TRASH_NAME } from '../../core/trash.ts';
import { REPLACED_DIRECTORY, type Reversible } from '../../participant-contract.ts';
import { fenceDirectory } from './fence-directory.ts';
import { findInode, INODE_COLUMNS, type Inode } from './inodes.ts';
import { avoidCachedPlans, moveAll } from './move-files.ts';
import { asQuotaError, lockQuotasForMove } from './quotas.ts';
import { detachInode, IS_REACHABLE, makeDirectories, moveInode } from './tree.ts';

const REPLACED_NAMES = parsePath(REPLACED_DIRECTORY).names;

/** `path` is relative to the top of the listing. */
type Entry = Inode & { path: string };

interface SavedDirectory {
  published: string;
  /** Absent if there was nothing. `left` is the hash of what has stayed in it. */
  old?: { id: string; left: string; taken: [id: string, parent: string, name: string][] };
}

/** An inode and all below it, itself first. */
const listTree = (tx: Queryable, id: string): Promise<Entry[]> =>
  rows(
    tx,
    sql`
    with recursive tree as (
      select *, '' collate "C" as path from pangu.inodes where id = ${id}
      union all
      select child.*, tree.path || '/' || child.name
      from tree cross join lateral (select * from pangu.inodes where parent = tree.id offset 0) child where tree.type = 'directory'
    )
    select ${INODE_COLUMNS}, i.path from tree i order by i.path`,
  );

const findEntry = (tx: Queryable, path: string): Promise<Inode | undefined> => findInode(tx, path).catch(ignoreCodes('ENOENT', 'ENOTDIR'));

async function listPath(tx: Queryable, path: string): Promise<Entry[]> {
  const top = await findEntry(tx, path);
  return top ? listTree(tx, top.id) : [];
}

/** Fencing gives directories new ids, so only their paths count. */
function hashOf(entries: readonly Entry[]): string {
  const hash = createHash('sha256');
  for (const { path, type, id, epoch } of entries) hash.update(JSON.stringify(type === 'file' ? [path, id, epoch] : path));
  return hash.digest('base64url');
}

/** If a quota leaves no room, the inode stays where it is. */
async function moveToHolder(tx: Queryable, { id, parent }: Pick<Inode, 'id' | 'parent'>, holder: string): Promise<void> {
  await lockQuotasForMove(tx, parent, holder);
  await tx.execute(sql`savepoint replaced`);
  try {
    await tx.execute(sql`update pangu.inodes set parent = ${holder}, name = 'old', deleted_at = null where id = ${id}`);
  } catch (error) {
    if (!asQuotaError(error)) throw error;
    await tx.execute(sql`rollback to savepoint replaced`);
  }
}

async function detachTree(tx: Queryable, inode: Inode): Promise<void> {
  await lockQuotasForMove(tx, inode.parent, null);
  await detachInode(tx, inode);
}

/** A user may have taken it out of the trash, or emptied that. */
async function isStillKept(tx: Queryable, id: string): Promise<boolean> {
  const [found] = await rows<{ path: string }>(
    tx,
    sql`select pangu.path_of(i.id) as path from pangu.inodes i where i.id = ${id} and ${IS_REACHABLE}`,
  );
  return [REPLACED_DIRECTORY, `/${TRASH_NAME}`].some((directory) => found?.path.startsWith(`${directory}/`));
}

export const replacedDirectories: Reversible<{ location: string }, Entry[], SavedDirectory> = {
  inspect: (tx, { location }) => listPath(tx, location),

  async keep(tx, { location }, before) {
    const now = await listPath(tx, location);
    const published = hashOf(now);
    if (before.length === 0) return { saved: { published }, bytes: 0, files: 0 };
    const { id, owner } = before[0]!;
    const [left, holder] = [await listTree(tx, id), await makeDirectories(tx, [...REPLACED_NAMES, id], owner)];
    if (left[0]?.deleted) await moveToHolder(tx, left[0], holder);
    const current = new Set(now.map((entry) => entry.id));
    const taken = before
      .filter((entry) => current.has(entry.id))
      .map(({ id, parent, name }): [string, string, string] => [id, parent!, name]);
    const files = left.filter(({ type }) => type === 'file');
    return {
      saved: { published, old: { id, left: hashOf(left), taken } },
      bytes: files.reduce((sum, { size }) => sum + size, 0),
      files: files.length,
    };
  },

  async restore(tx, { location }, { published, old }) {
    await fenceDirectory(tx, location);
    const now = await listPath(tx, location);
    if (hashOf(now) !== published) return 'changed';
    const left = old ? await listTree(tx, old.id) : [];
    if (old && !(hashOf(left) === old.left && (await isStillKept(tx, old.id)))) return 'gone';
    const top = now[0]!;
    await detachTree(tx, top);
    if (!old) return 'restored';
    await lockQuotasForMove(tx, left[0]!.parent, top.parent);
    await moveInode(tx, left[0]!, top.parent!, top.name);
    await avoidCachedPlans(tx, old.taken.length);
    const byId = new Map(now.map((entry) => [entry.id, entry]));
    await moveAll(
      tx,
      old.taken.map(([id, parent, name]) => ({ source: byId.get(id)!, parent, name })),
    );
    return 'restored';
  },

  async release(tx, { old }) {
    const holder = old && (await findEntry(tx, `${REPLACED_DIRECTORY}/${old.id}`));
    if (holder) await detachTree(tx, holder);
  },
};

/** Takes the kept directories out of a part of the trash that is about to expire. Call it with the tree lock. */
export async function rescueReplaced(tx: Queryable, bucketPath: string): Promise<void> {
  const holders = await findEntry(tx, REPLACED_DIRECTORY);
  if (!holders) return;
  const trashed = await rows<Pick<Inode, 'id' | 'parent'> & { holder: string }>(
    tx,
    sql`
    select i.id, i.parent, holder.id as holder from pangu.inodes holder join pangu.inodes i on i.id = holder.name collate "default"
    where holder.parent = ${holders.id} and case when i.parent <> holder.id then starts_with(pangu.path_of(i.id), ${`${bucketPath}/`}) end`,
  );
  for (const inode of trashed) await moveToHolder(tx, inode, inode.holder);
}
