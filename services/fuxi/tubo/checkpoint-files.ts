/** Lists, reads and restores the files of FEITIAN_CHECKPOINT. The program controls that directory, and Tubo may be root. */

import { constants, lstatSync, readdirSync, readlinkSync, type Stats, statSync } from 'node:fs';
import { type FileHandle, lchown, mkdir, open, readdir, rename, rm, symlink, utimes, writeFile } from 'node:fs/promises';
import { dirname, join, posix } from 'node:path';
import { tryOr } from '../../base/errors.ts';
import { withPinned } from '../../base/untrusted-files.ts';
import { FuxiError } from '../contract.ts';
import type { SeenFile } from '../core/node/checkpoint-state.ts';
import { filesProblem } from '../core/plan/file-names.ts';
import type { Checkpoint, CheckpointStore } from './checkpoint-store.ts';

/** All files of a state are open while it is saved. */
export const ENTRIES_MAX = 1_000;
const BLOCK_BYTES = 1 << 20;

export interface ListedFile extends SeenFile {
  /** The device and the inode. */
  inode: string;
  modifiedAtMs: number;
  /** The target of a symbolic link. */
  link?: string | undefined;
}

const inodeOf = ({ dev, ino }: Stats): string => `${dev} ${ino}`;
const identityOf = ({ ino, mtimeMs, size }: Stats): string => `${ino} ${mtimeMs} ${size}`;

/**
 * A rename moves the change time of a directory, but not its modification time. Times don't show that of a file, so each file at the top counts as
 * renamed, and the caller knows which ones were written. Undefined if there are too many entries.
 */
export function listFiles(root: string, uid: number | undefined, { isFlat = false } = {}): ListedFile[] | undefined {
  let entries = 0;
  const list = (prefix: string): ListedFile[] =>
    tryOr(() => readdirSync(join(root, prefix)), []).flatMap((base): ListedFile | ListedFile[] => {
      if (entries > ENTRIES_MAX) return [];
      const name = prefix + base;
      const stats = tryOr(() => lstatSync(join(root, name)), undefined);
      if (!stats || stats.uid !== (uid ?? stats.uid) || (isFlat && !stats.isFile())) return [];
      entries++;
      const renamed = { name, atMs: stats.ctimeMs };
      if (stats.isDirectory()) {
        const files = list(`${name}/`);
        const isRenamed = stats.ctimeMs > stats.mtimeMs && files.every(({ changedAtMs }) => changedAtMs <= stats.ctimeMs);
        return isRenamed ? files.map((file) => ({ ...file, renamed })) : files;
      }
      const file = {
        name,
        identity: identityOf(stats),
        inode: inodeOf(stats),
        size: stats.size,
        changedAtMs: stats.ctimeMs,
        modifiedAtMs: stats.mtimeMs,
      };
      if (stats.isSymbolicLink()) return { ...file, link: tryOr(() => readlinkSync(join(root, name)), undefined), isOpen: false };
      // The creation of an empty file looks like a rename.
      return stats.isFile() ? { ...file, ...(!prefix && stats.size > 0 && { renamed }) } : [];
    });
  const files = list('');
  return entries > ENTRIES_MAX ? undefined : files;
}

/** The target of a link as a later attempt needs it, whose directory has another path. Undefined if it leads outside. */
export function relativeTarget({ name, link = '' }: ListedFile): string | undefined {
  const inside = link.startsWith('/') ? /\/checkpoint\/(.+)/s.exec(link)?.[1] : posix.join(posix.dirname(name), link);
  return inside === undefined || /^\.\.(\/|$)/.test(inside) ? undefined : posix.relative(posix.dirname(`/${name}`), `/${inside}`) || '.';
}

/** The inodes that these processes have open for writing. Only Linux tells. */
export function openInodes(pids: readonly number[]): Set<string> | undefined {
  if (process.platform !== 'linux') return undefined;
  const paths = pids.flatMap((pid) => tryOr(() => readdirSync(`/proc/${pid}/fd`), []).map((fd) => `/proc/${pid}/fd/${fd}`));
  // The mode of such a link is that of its descriptor.
  return new Set(paths.flatMap((path) => tryOr(() => (lstatSync(path).mode & constants.S_IWUSR ? [inodeOf(statSync(path))] : []), [])));
}

/** @param root without links. @returns undefined if the file has changed since it was listed */
export async function openListed(root: string, { name, identity }: ListedFile): Promise<FileHandle | undefined> {
  const file = await withPinned(join(root, name), 'file', (path) => open(path, constants.O_RDONLY | constants.O_NONBLOCK)).catch(
    () => undefined,
  );
  if (file && identityOf(await file.stat()) === identity) return file;
  await file?.close();
  return undefined;
}

/** Calls `onChange` if the file has been written to meanwhile. */
export async function* contentOf(file: FileHandle, { size, identity }: ListedFile, onChange: () => void): AsyncGenerator<Buffer> {
  for (let offset = 0; offset < size; offset += BLOCK_BYTES) {
    const length = Math.min(BLOCK_BYTES, size - offset);
    const { buffer, bytesRead } = await file.read(Buffer.allocUnsafe(length), 0, length, offset);
    if (identityOf(await file.stat()) !== identity) return onChange();
    yield buffer.subarray(0, bytesRead);
  }
}

/** Writes the files where no program can reach them, and then moves them in. */
export async function restoreFiles(
  store: CheckpointStore,
  checkpoint: Checkpoint,
  directory: string,
  uid: number | undefined,
): Promise<void> {
  const [staging, files] = [`${directory}.restored`, await store.filesOf(checkpoint)];
  const problem = filesProblem(files.map(({ name }) => ({ name, size: 0 })));
  if (problem) throw new FuxiError('InvalidJob', `the saved checkpoint ${problem}`);
  await mkdir(staging, { mode: 0o700 });
  // A program may look for its newest file or directory.
  const times = new Map<string, number>();
  for (const [i, file] of files.entries()) {
    const path = join(staging, file.name);
    await mkdir(dirname(path), { recursive: true });
    await (file.link === undefined ? writeFile(path, store.read(checkpoint, file), { flag: 'wx' }) : symlink(file.link, path));
    for (let each = path; each !== staging; each = dirname(each)) times.set(each, Date.now() / 1_000 - files.length + i);
  }
  const links = new Set(files.flatMap(({ name, link }) => (link === undefined ? [] : join(staging, name))));
  for (const [path, seconds] of times) {
    if (uid !== undefined) await lchown(path, uid, uid);
    if (!links.has(path)) await utimes(path, seconds, seconds);
  }
  for (const name of await readdir(staging)) await rename(join(staging, name), join(directory, name));
  await rm(staging, { recursive: true });
}
