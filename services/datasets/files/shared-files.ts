/**
 * Files in directories that all nodes see, such as a network mount. Jobs may use only the directories that the operator allows, and no symbolic link
 * may lead out of them. Paths have the form used in job documents, `file:///data/a.txt`.
 *
 * Other programs can change these files at any time. So a plan records each file's version, and a reader fails if the version differs.
 */
import { constants, type Dirent } from 'node:fs';
import { type FileHandle, mkdir, open, readdir, realpath, rm, rmdir, stat } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';
import { Readable } from 'node:stream';
import { ignoreErrno } from '../../base/errno.ts';
import { inParallel } from '../../base/in-parallel.ts';
import { isWithin } from '../../base/is-within.ts';
import { type GlobEntry, glob } from '../../pangu/client.ts';
import { type GlobOptions, PanguError } from '../../pangu/contract.ts';
import { DatasetError } from '../contract.ts';
import { bytesOfName, textOfName } from '../core/file-names.ts';
import { pathOnNode, sharedPath } from '../core/shared-path.ts';
import type { FoundFile, SharedStore } from '../files-contract.ts';
import { foundFile, SharedFile, translateFsError } from './shared-file.ts';

const STATS_AT_ONCE = 32;
const STREAM_BYTES = 1 << 20;
/** A job that copies files out of the cluster keeps incomplete ones in `<destination>/.feitian-copy/<run id>`. Listings skip this directory. */
const STAGING = '.feitian-copy';
/** Staging files left by a terminated job are removed after this time. */
const STAGING_TTL_MS = 7 * 86_400_000;
/** O_NONBLOCK because opening a FIFO would block; O_NOFOLLOW because a symlink may have replaced the file. */
const READ_FLAGS = constants.O_RDONLY | constants.O_NONBLOCK | constants.O_NOFOLLOW;

export class SharedFiles implements SharedStore {
  readonly #allowed: readonly string[];

  constructor(directories: readonly string[]) {
    this.#allowed = directories.map((directory) => resolve(directory));
  }

  async stat(path: string): Promise<FoundFile> {
    try {
      const real = await this.#realPath(pathOnNode(path));
      const found = await stat(real);
      if (!found.isFile() && !found.isDirectory()) throw new PanguError('EINVAL', `${path} is not a regular file`);
      return foundFile(path, found);
    } catch (error) {
      throw translateFsError(error, path);
    }
  }

  async glob(pattern: string, { onListed }: Pick<GlobOptions, 'onListed'> = {}): Promise<FoundFile[]> {
    const source = {
      cluster: '',
      stat: async (path: string): Promise<GlobEntry> => ({ path, type: (await this.stat(sharedPath(path))).type }),
      readdir: (path: string) => this.#readdir(path),
    };
    const matches = await glob(source, pathOnNode(pattern), { onListed: (path) => onListed?.(sharedPath(path)) });
    const paths = matches.map(({ path }) => sharedPath(path));
    const found: (FoundFile | undefined)[] = [];
    await inParallel(paths.entries(), STATS_AT_ONCE, async ([i, path]) => {
      found[i] = await this.stat(path).catch(ignoreErrno('ENOENT')); // it may have been removed since it was listed
    });
    return found.filter((file) => file !== undefined);
  }

  async *readdir(path: string): AsyncGenerator<{ path: string }> {
    for await (const entry of this.#readdir(pathOnNode(path))) yield { path: sharedPath(entry.path) };
  }

  /** @param version the version recorded in the plan */
  async open(path: string, version: string): Promise<SharedFile> {
    let handle: FileHandle | undefined;
    try {
      handle = await open(await this.#realPath(pathOnNode(path)), READ_FLAGS);
      const file = new SharedFile(path, handle, version);
      await file.check();
      return file;
    } catch (error) {
      await handle?.close();
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw translateFsError(error, path);
      const why = 'it was removed after the job had found it, or this node does not see its directory';
      throw new DatasetError('InputNotFound', `${path} is not there: ${why}`, { cause: error });
    }
  }

  createReadStream(path: string, version: string): Readable {
    const blocks = async function* (this: SharedFiles): AsyncGenerator<Uint8Array> {
      const file = await this.open(path, version);
      try {
        for (let position = 0; ; position += STREAM_BYTES) {
          const block = await file.read(position, STREAM_BYTES);
          if (block.length > 0) yield block;
          if (block.length < STREAM_BYTES) return;
        }
      } finally {
        await file.close();
      }
    };
    return Readable.from(blocks.call(this), { objectMode: false });
  }

  /** The path on this node, with symlinks resolved. */
  async realPath(path: string): Promise<Buffer> {
    try {
      return await this.#realPath(pathOnNode(path));
    } catch (error) {
      throw translateFsError(error, path);
    }
  }

  /** Creates a directory and its parents. @returns its path with symlinks resolved */
  async makeDirectory(path: string): Promise<Buffer> {
    try {
      await this.#makeDirectory(pathOnNode(path));
    } catch (error) {
      throw translateFsError(error, path);
    }
    return this.realPath(path);
  }

  /** Creates one level at a time, because each level may be a symlink. */
  async #makeDirectory(path: string): Promise<void> {
    try {
      await this.#realPath(path);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT' || this.#allowed.includes(path)) throw error;
      await this.#makeDirectory(dirname(path));
      await mkdir(bytesOf(path), { recursive: true });
    }
  }

  async beginCopies(directory: string, runId: string): Promise<void> {
    const staging = await this.makeDirectory(`${directory}/${STAGING}`);
    await this.makeDirectory(stagingDirectoryOf(directory, runId));
    for (const run of await readdir(staging)) {
      const leftover = `${staging}/${run}`;
      const { mtimeMs } = await stat(leftover);
      if (run !== runId && mtimeMs < Date.now() - STAGING_TTL_MS) await rm(leftover, { recursive: true, force: true });
    }
  }

  async endCopies(directory: string, runId: string): Promise<void> {
    const staging = String(await this.#realPath(`${pathOnNode(directory)}/${STAGING}`));
    await rm(`${staging}/${runId}`, { recursive: true, force: true });
    await rmdir(staging).catch(() => {}); // another job may use it
  }

  async *#readdir(path: string): AsyncGenerator<GlobEntry> {
    const shared = sharedPath(path);
    let entries: Dirent<Buffer>[];
    try {
      entries = await readdir(await this.#realPath(path), { withFileTypes: true, encoding: 'buffer' });
    } catch (error) {
      throw translateFsError(error, shared);
    }
    for (const entry of entries) {
      if (textOfName(entry.name) === STAGING) continue;
      const below = `${path === '/' ? '' : path}/${textOfName(entry.name)}`;
      if (entry.isFile()) yield { path: below, type: 'file' };
      if (entry.isDirectory()) yield { path: below, type: 'directory' };
      if (!entry.isSymbolicLink()) continue;
      // Dangling symlinks are skipped.
      const target = await stat(bytesOf(below)).catch(() => undefined);
      if (target?.isFile()) yield { path: below, type: 'file' };
      if (target?.isDirectory()) yield { path: below, type: 'link' };
    }
  }

  /** Resolves symlinks. Errors: EINVAL if the path is outside the allowed directories. */
  async #realPath(path: string): Promise<Buffer> {
    if (!this.#allowed.some((directory) => isWithin(path, directory))) {
      const allowed =
        this.#allowed.length > 0
          ? `jobs may use file:/// paths only below ${this.#allowed.join(', ')}`
          : 'no directory is allowed for file:/// paths';
      throw new PanguError('EINVAL', `${allowed}; allow one with "feitian up --shared-directory" or FEITIAN_SHARED_DIRECTORIES`);
    }
    const real = await realpath(bytesOf(path), { encoding: 'buffer' });
    const directories = await Promise.all(this.#allowed.map((directory) => realpath(directory).catch(() => directory)));
    if (directories.some((directory) => isWithin(textOfName(real), directory))) return real;
    throw new PanguError('EINVAL', `${sharedPath(path)} is a link that leads out of the directories that jobs may use`);
  }
}

export const stagingDirectoryOf = (directory: string, runId: string): string => `${directory}/${STAGING}/${runId}`;

const bytesOf = (path: string): Buffer => Buffer.from(bytesOfName(path));
