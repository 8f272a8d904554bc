/**
 * Decides where a local cluster's Postgres stores its data: normally in `postgres` of the cluster's directory, which is `path` below. If the launcher
 * runs as root, Postgres runs as another user (`runAs`), because it refuses to be root. If that user can't reach the directory, for example below
 * /root, the data lives in a public directory (one that other users can enter) while the cluster runs, and `path` is a symbolic link to that
 * `target`. When the cluster stops, the data is moved back, so the directory of a stopped cluster can be moved or copied as a whole.
 *
 * The link remains after a crash, or if the public directory is on another file system. So a file next to the data records its owner: the path and
 * the inode number of the cluster's directory. A moved directory keeps its inode number, a copy gets a new one. A copy of the directory gets a copy
 * of the data. If the cluster's directory was deleted by hand, its data is removed when the next cluster creates data in the public directory, but
 * only after a week without a start.
 *
 * `postgres` may also be a mount point, for a database on its own disk. Then it stays, and only its contents are moved.
 */
import {
  chmod,
  chown,
  lstat,
  mkdir,
  mkdtemp,
  readdir,
  readFile,
  readlink,
  rename,
  rm,
  rmdir,
  stat,
  symlink,
  writeFile,
} from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { isDatabaseEntry } from '../../../services/archive/database-identity.ts';
import { runProgram } from '../../../services/base/run-program.ts';
import { isMountPoint } from '../../directory/mount-point.ts';
import { ClusterError } from '../../errors.ts';
import { exists } from '../../exists.ts';
import { publicDirectory } from '../../setup/postgres.ts';
import { canEnter, type UserIds } from '../../setup/postgres-user.ts';

/** Enough for a database of some gigabytes on a slow disk. */
const COPY_MS_MAX = 30 * 60_000;
const ORPHAN_AGE_MS = 7 * 24 * 3600_000;

/** @returns the directory for the data, which may still be empty. Errors: NoPostgres. */
export async function resolveDataDirectory(path: string, runAs: UserIds | undefined): Promise<string> {
  await finishMovingBack(path);
  const entry = await lstat(path).catch(() => undefined);
  if (entry?.isSymbolicLink()) {
    const target = await readlink(path);
    if (await exists(target)) return await ownDataOrCopy(path, target, runAs);
    throw new ClusterError(
      'NoPostgres',
      `the data of Postgres was in ${target} and no longer exists; remove ${dirname(path)} to start with an empty cluster`,
    );
  }
  if (!runAs || (await allowTraversal(dirname(path), runAs))) return path;
  if (await isMountPoint(path)) {
    const why = `Postgres runs as the user with the id ${runAs.uid}, who cannot enter ${dirname(path)}`;
    throw new ClusterError(
      'NoPostgres',
      `${path} is a disk of its own, but ${why}. Keep the cluster in a directory that this user can enter`,
    );
  }
  const target = await createPublicDataDirectory(runAs);
  if (entry) await moveOut(path, target);
  await symlink(target, path);
  await writeOwner(target, path); // last: data with an owner but without a link would look abandoned
  return target;
}

/** Moves the new data directory `created` to the path from `resolveDataDirectory`. A mount point's old contents are kept, as in a restore. */
export async function installData(created: string, path: string): Promise<void> {
  if (!(await isMountPoint(path))) return await rename(created, path);
  const copy = join(path, 'postgres.new');
  await rm(copy, { recursive: true, force: true });
  await runProgram('cp', ['-a', created, copy], { timeoutMs: COPY_MS_MAX });
  await rename(copy, join(path, RESTORED_DATABASE_DIR));
  await replaceMountContents(path, oldDatabaseName(Date.now()));
}

async function copyOwnerAndMode(model: string, path: string): Promise<void> {
  const { uid, gid, mode } = await stat(model);
  await chown(path, uid, gid);
  await chmod(path, mode & 0o7777);
}

/** Called when a cluster has stopped. Moves data from the public directory back into the cluster's directory. */
export async function movePostgresDataBack(path: string): Promise<void> {
  const target = await readlink(path).catch(() => undefined);
  if (target === undefined || !(await isOwnerOf(target, path))) return;
  try {
    await rename(target, moveBackTempPath(path));
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EXDEV') return; // copying it at each stop would take too long
    throw error;
  }
  await finishMovingBack(path);
  await rm(ownerFile(target), { force: true });
}

export const moveBackTempPath = (path: string): string => `${path}.home`;

async function finishMovingBack(path: string): Promise<void> {
  if (!(await exists(moveBackTempPath(path)))) return;
  await rm(path, { force: true }); // the link, if there is one
  await rename(moveBackTempPath(path), path);
}

/** Moves the data to `target`, an empty directory that belongs to the Postgres user. */
async function moveOut(path: string, target: string): Promise<void> {
  try {
    await rename(path, target);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EXDEV') throw error;
    await runProgram('cp', ['-a', `${path}/.`, target], { timeoutMs: COPY_MS_MAX });
    await rename(path, `${path}.moved`); // rename first, so that an interrupted removal never leaves half of the data at `path`
    await rm(`${path}.moved`, { recursive: true });
  }
}

/** Returns the data that the link at `path` points to. If that data belongs to another cluster, returns a copy. Errors: BadConfig. */
async function ownDataOrCopy(path: string, target: string, runAs: UserIds | undefined): Promise<string> {
  if (await isOwnerOf(target, path)) {
    await writeOwner(target, path); // the directory may have been moved
    return target;
  }
  if (await exists(join(target, 'postmaster.pid'))) {
    const original = dirname((await readOwner(target))!.path);
    const why = `${dirname(path)} is a copy of a cluster whose database is running or was killed, last seen in ${original}`;
    throw new ClusterError(
      'BadConfig',
      `${why}. Start that cluster and stop it with "feitian down" first, so that its database can be copied too`,
    );
  }
  const own = await createPublicDataDirectory(runAs);
  await runProgram('cp', ['-a', `${target}/.`, own], { timeoutMs: COPY_MS_MAX });
  const link = `${path}.new`;
  await rm(link, { force: true });
  await symlink(own, link);
  await rename(link, path);
  await writeOwner(own, path);
  return own;
}

interface Owner {
  path: string;
  /** Inode number of the cluster's directory. Older versions did not write it. */
  inode: string | undefined;
}

async function readOwner(target: string): Promise<Owner | undefined> {
  const text = await readFile(ownerFile(target), 'utf8').catch(() => undefined);
  if (text === undefined) return undefined;
  const [path, inode] = text.split('\n');
  return { path: path!, inode };
}

async function writeOwner(target: string, path: string): Promise<void> {
  await writeFile(ownerFile(target), `${path}\n${await inodeOf(path)}`);
}

async function inodeOf(path: string): Promise<string> {
  return String((await stat(dirname(path), { bigint: true })).ino);
}

async function isOwnerOf(target: string, path: string): Promise<boolean> {
  const owner = await readOwner(target);
  if (owner?.inode !== undefined) return owner.inode === (await inodeOf(path));
  return owner === undefined || owner.path === path || (await readlink(owner.path).catch(() => undefined)) !== target;
}

async function createPublicDataDirectory(runAs: UserIds | undefined): Promise<string> {
  const dataRoot = await publicDataRoot();
  await removeOrphans(dataRoot);
  const target = await mkdtemp(join(dataRoot, 'postgres-'));
  if (runAs) await chown(target, runAs.uid, runAs.gid);
  return target;
}

/** Removes the data in the public directory that the link at `path` points to. Data in the cluster's directory is not touched. */
export async function removeLinkedPostgresData(path: string): Promise<void> {
  const target = await readlink(path).catch(() => undefined);
  // The link of a copied directory points to the data of the original.
  if (target && (await isOwnerOf(target, path))) await remove(target);
}

/** Renames the data at `from`. If `from` is a link, the data stays where it is and gets a new link. At all times one of the two links exists. */
export async function movePostgresData(from: string, to: string): Promise<void> {
  const target = await readlink(from).catch(() => undefined);
  if (target === undefined) return await rename(from, to);
  await symlink(target, to);
  await writeOwner(target, to);
  await rm(from);
}

/** A completely restored database. It becomes `postgres` when the old one has been moved away; see backup/archive/restore.ts. */
export const RESTORED_DATABASE_DIR = 'postgres.restored';

/** The directory in which a restored database is made: on the disk of the old database. */
export async function restoreWorkDirectory(directory: string): Promise<string> {
  const path = join(directory, 'postgres');
  return (await isMountPoint(path)) ? path : directory;
}

/**
 * Replaces the data in a mount point with the restored database inside it:
 *
 *     <old data>  ──► postgres.leaving  ──► postgres.before-<time>
 *     postgres.restored ──► postgres.entering ──► <new data>
 *
 * Resumes if it is called again after an interruption. @returns the directory with the old data, if there was any
 */
export async function replaceMountContents(mount: string, oldName: string): Promise<string | undefined> {
  const [restored, leaving, entering] = [RESTORED_DATABASE_DIR, 'postgres.leaving', 'postgres.entering'].map((name) =>
    join(mount, name),
  ) as [string, string, string];
  if (await exists(restored)) {
    await mkdir(leaving, { recursive: true });
    await copyOwnerAndMode(restored, leaving);
    await moveEntries(mount, leaving);
    await rename(restored, entering);
  }
  if (await exists(entering)) {
    await copyOwnerAndMode(entering, mount);
    await moveEntries(entering, mount);
    await rmdir(entering);
  }
  if (!(await exists(leaving))) return undefined;
  if ((await readdir(leaving)).length === 0) return void (await rmdir(leaving));
  await rename(leaving, join(mount, oldName));
  return join(mount, oldName);
}

async function moveEntries(from: string, to: string): Promise<void> {
  for (const name of await readdir(from)) if (isDatabaseEntry(name)) await rename(join(from, name), join(to, name));
}

/** The name under which a restore keeps the old database. */
export const oldDatabaseName = (nowMs: number): string => `postgres.before-${new Date(nowMs).toISOString().replaceAll(/[-:.]/g, '')}`;

/** Completes the last step of an interrupted operation: moving data back into the directory, or a restore. */
export async function finishInterruptedMove(directory: string): Promise<void> {
  const [restored, path] = [join(directory, RESTORED_DATABASE_DIR), join(directory, 'postgres')];
  if (await isMountPoint(path)) return void (await replaceMountContents(path, oldDatabaseName(Date.now())));
  await finishMovingBack(path);
  const [isRestored, isInPlace] = await Promise.all([restored, path].map((each) => lstat(each).catch(() => undefined)));
  if (isRestored && !isInPlace) await movePostgresData(restored, path);
}

/**
 * Lets other users traverse the cluster's directory, but not list it; its files have their own permissions. Parent directories are never changed.
 * @returns whether `user` can enter
 */
async function allowTraversal(directory: string, user: UserIds): Promise<boolean> {
  if (await canEnter(directory, user)) return true;
  const { mode, uid } = await stat(directory);
  if (uid !== process.getuid?.()) return false;
  await chmod(directory, mode | 0o011);
  if (await canEnter(directory, user)) return true;
  await chmod(directory, mode);
  return false;
}

async function publicDataRoot(): Promise<string> {
  const dataRoot = join(await publicDirectory(), 'data');
  await mkdir(dataRoot, { recursive: true, mode: 0o755 });
  return dataRoot;
}

async function removeOrphans(dataRoot: string): Promise<void> {
  for (const name of await readdir(dataRoot)) {
    const target = join(dataRoot, name);
    const link = (await readOwner(target))?.path;
    if (!link?.startsWith(`${tmpdir()}/`)) continue;
    if ((await readlink(link).catch(() => undefined)) === target) continue;
    // Postgres writes this file at each start and stop.
    const { mtimeMs } = await stat(join(target, 'global', 'pg_control')).catch(() => ({ mtimeMs: 0 }));
    if (mtimeMs < Date.now() - ORPHAN_AGE_MS) await remove(target);
  }
}

async function remove(target: string): Promise<void> {
  await rm(target, { recursive: true, force: true });
  await rm(stagingPathOf(target), { recursive: true, force: true });
  await rm(ownerFile(target), { force: true });
}

/** Where new data is prepared before it is renamed. */
export const stagingPathOf = (target: string): string => `${target}.new`;

const ownerFile = (target: string): string => `${target}.owner`;
