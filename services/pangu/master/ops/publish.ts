import { sql } from 'drizzle-orm';
import { systemClock } from '../../../base/clock.ts';
import { type Queryable, rows } from '../../../base/database.ts';
import { faultPoint } from '../../../base/fault-points.ts';
import { isPartName } from '../../../base/part-names.ts';
import { PanguError } from '../../contract.ts';
import { fileVersion } from '../../core/file-version.ts';
import { checkName, formatPath, isWithin, type ParsedPath, parsePath } from '../../core/path.ts';
import { checkFilePath } from '../../core/trash.ts';
import type { ManyFiles, VersionedFiles } from '../../master-contract.ts';
import type { MasterContext, Request } from '../context.ts';
import { sealRemovedLogs } from '../logs/removed-logs.ts';
import { transactOnce } from '../once.ts';
import { trashRetentionMs } from '../settings.ts';
import { type Child, childrenOf } from '../tree/children.ts';
import { findInode, type Inode, inodeAtPath, parentOf, walkPaths } from '../tree/inodes.ts';
import { avoidCachedPlans, checkSource, findDirectory, moveAll } from '../tree/move-files.ts';
import { lockQuotasForMove, lockTree } from '../tree/quotas.ts';
import { moveToTrash } from '../tree/trash.ts';
import { detachInode, insertDirectory, makeDirectories } from '../tree/tree.ts';
import { checkOnlyTreeFiles, intoSubdirectories } from './publish-tree.ts';

/** How long a `publishId` is remembered to detect retries: a month, because the caller may be a workflow that was paused. */
const PUBLISH_KEEP_MS = 30 * 24 * 3600_000;

type Publication = Request<'publishWith'>['publications'][number];

/**
 * Creates directories and moves files into them, all in one transaction, so readers see all of them complete, or none. With `overwrite`, existing
 * directories are removed in the same transaction. Missing parents are created. `prepare` runs at the start of the transaction, and the function that it returns at the end.
 */
export async function publish(
  context: MasterContext,
  { publishId, publications }: Request<'publishWith'>,
  owner = '',
  prepare?: (tx: Queryable) => Promise<() => Promise<void>>,
) {
  const directories = publications.map(({ directory }) => parsePath(directory));
  const files = publications.flatMap(({ files }, into) =>
    Array.isArray(files) ? files.map(({ from, name }) => ({ into, from, name, parsed: parsePath(from) })) : [],
  );
  checkPublications(publications, directories);

  const replaced = await transactOnce(context.db, `publish:${publishId}`, PUBLISH_KEEP_MS, async (tx) => {
    await avoidCachedPlans(
      tx,
      publications.reduce((sum, publication) => sum + newNames(publication).length, 0),
    );
    // Overwriting usually removes a directory with everything in it, which needs the lock on the tree.
    if (publications.some(({ overwrite }) => overwrite)) await lockTree(tx);
    const alsoCommit = await prepare?.(tx);
    for (const { names } of directories) await makeDirectories(tx, names.slice(0, -1), owner);
    const found = await walkPaths(
      tx,
      [...directories, ...files.map(({ parsed }) => parsed)].map(({ names }) => names),
    );

    const moves: Move[] = files.map(({ from, parsed, into, name }, i) => {
      return { source: checkSource(inodeAtPath(found[directories.length + i]!, parsed, from), from), into, name };
    });
    for (const [into, { files, versioned = [] }] of publications.entries()) {
      for (const group of versioned) for (const move of await versionedMovesOf(tx, group, into)) moves.push(move);
      if (!Array.isArray(files)) for (const move of await movesOf(tx, files, into)) moves.push(move);
    }
    if (new Set(moves.map(({ source }) => source.id)).size < moves.length) throw new PanguError('EINVAL', 'a file is published twice');

    const made: string[] = [];
    const detached: Inode[] = [];
    for (const [i, parsed] of directories.entries()) {
      const { directory, overwrite } = publications[i]!;
      const existing = inodeAtPath(found[i]!, { ...parsed, directory: false }, directory);
      if (existing && !overwrite) throw new PanguError('EEXIST', `${directory} exists`, { details: { path: formatPath(parsed.names) } });
      if (existing && moves.some(({ source }) => source.id === existing.id))
        throw new PanguError('EINVAL', `${directory} is one of the files to publish`);
      if (existing && publications[i]!.useTrash && (await trashRetentionMs(tx)) > 0 && !(await isEmptiedBy(tx, existing, moves))) {
        await moveToTrash(tx, existing, parsed.names, owner, systemClock.nowMs());
      } else if (existing) {
        if (existing.type === 'directory') await lockQuotasForMove(tx, existing.parent, null);
        await detachInode(tx, existing);
        detached.push(existing);
      }
      // Checked after the removal, which takes the quota lock before any row lock.
      if (existing && overwrite === 'parts')
        await (publications[i]!.isTree ? checkOnlyTreeFiles : checkOnlyParts)(tx, existing, publications[i]!);
      made.push(await insertDirectory(tx, parentOf(found[i]!, parsed, directory).id, parsed.names.at(-1)!, owner));
    }
    faultPoint('publish.made');
    await moveAll(
      tx,
      await intoSubdirectories(
        tx,
        moves.map(({ source, into, name }) => ({ source, parent: made[into]!, name })),
        owner,
      ),
    );
    await alsoCommit?.();
    return detached;
  });
  for (const inode of replaced ?? []) await sealRemovedLogs(context, inode);
  return {};
}

/** A file to move; `into` is the index of its publication. */
interface Move {
  source: Child;
  into: number;
  name: string;
}

async function movesOf(tx: Queryable, { directory, names }: ManyFiles, into: number): Promise<Move[]> {
  const { id } = await findInode(tx, directory);
  const found = await childrenOf(
    tx,
    id,
    names.map(([name]) => name),
  );
  return names.map(([from, name], i) => ({ source: checkSource(found[i], `${directory}${from}`), into, name }));
}

/** Errors: ESTALE. `moveAll` detects a file that is written after this check. */
async function versionedMovesOf(tx: Queryable, { directory, names }: VersionedFiles, into: number): Promise<Move[]> {
  const parent = await findDirectory(tx, parsePath(directory).names);
  const found =
    parent === undefined
      ? []
      : await childrenOf(
          tx,
          parent,
          names.map(([name]) => name),
        );
  return names.map(([from, name, version], i) => {
    const source = found[i];
    if (source && fileVersion(source) === version) return { source, into, name };
    const path = `${directory}${from}`;
    throw new PanguError('ESTALE', `${path} ${source ? 'has changed' : 'does not exist any more'}`, { details: { path } });
  });
}

/** Whether all entries of a replaced directory move on, so that the trash would get nothing to restore. */
async function isEmptiedBy(tx: Queryable, directory: Inode, moves: readonly Move[]): Promise<boolean> {
  const moved = moves.filter(({ source }) => source.parent === directory.id).length;
  if (moved === 0) return false;
  // The lock waits for transactions that are adding children. It needs the quota lock first, like every row lock.
  await lockQuotasForMove(tx, directory.parent, null);
  await tx.execute(sql`select from pangu.inodes where id = ${directory.id} for update`);
  const [all] = await rows<{ count: number }>(tx, sql`select count(*)::int from pangu.inodes where parent = ${directory.id}`);
  return all!.count === moved;
}

const newNames = ({ files, versioned = [] }: Publication): string[] => [
  ...(Array.isArray(files) ? files.map(({ name }) => name) : files.names.map(([, name]) => name)),
  ...versioned.flatMap(({ names }) => names.map(([, name]) => name)),
];

function checkPublications(publications: readonly Publication[], directories: readonly ParsedPath[]): void {
  for (const publication of publications) {
    const { directory } = publication;
    const names = newNames(publication);
    for (const name of publication.isTree ? names.flatMap((each) => each.split('/')) : names) checkName(name, directory);
    if (new Set(names).size < names.length) throw new PanguError('EINVAL', `${directory} would contain a name twice`);
  }
  for (const [i, inner] of directories.entries()) {
    if (inner.names.length === 0) throw new PanguError('EINVAL', 'the root directory cannot be published');
    for (const name of newNames(publications[i]!)) checkFilePath([...inner.names, ...name.split('/')]);
    const outer = directories.findIndex((other, j) => i !== j && isWithin(inner.names, other.names));
    if (outer >= 0) throw new PanguError('EINVAL', `${publications[i]!.directory} is inside ${publications[outer]!.directory}`);
  }
}

/** Errors: EEXIST unless `existing` is a directory with nothing but part files. */
async function checkOnlyParts(tx: Queryable, existing: Inode, { directory, ending }: Publication): Promise<void> {
  if (existing.type !== 'directory') throw new PanguError('EEXIST', `${directory} is a file`);
  // The lock waits for transactions that are adding children, so the next statement sees these.
  await tx.execute(sql`select from pangu.inodes where id = ${existing.id} for update`);
  const children = await rows<Pick<Inode, 'name' | 'type'>>(tx, sql`select name, type from pangu.inodes where parent = ${existing.id}`);
  const other = children.find(({ name, type }) => type !== 'file' || !isPartName(name, ending));
  if (other) throw new PanguError('EEXIST', `${directory} has ${other.name}, which is not the output of a job`);
}
