/**
 * Tubo's cache of the packages (archives of program files), projects and images that jobs name in Pangu. Each is fetched once per node, and an image
 * is unpacked only once. The local name is a hash of the file's path, modification time and size, so a replaced file counts as a new one.
 * It also has the images and layers that the node has pulled from registries.
 */

import { createHash } from 'node:crypto';
import { constants, createReadStream, createWriteStream } from 'node:fs';
import { chmod, copyFile, mkdir, readFile, realpath, rename, rm, stat, utimes } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { extract, type ReadEntry } from 'tar';
import { digestOf } from '../../base/digest.ts';
import { hasCode, messageOf } from '../../base/errors.ts';
import { inParallelUntilFailure } from '../../base/in-parallel.ts';
import { assertScratchSpace } from '../../base/measure-disk.ts';
import type { PanguClient } from '../../pangu/contract.ts';
import { FuxiError } from '../contract.ts';
import { checkoutIdIn, timeOfRank } from '../core/reuse/file-order.ts';
import { contentPath, type Manifest, manifestSchema, type ProjectFile } from '../project-contract.ts';
import { storageFailure } from '../runner/failures.ts';
import { IMAGE_LAYOUT, type ImageContent, openImage, type UnpackedImage, unpackImage } from './unpack-image.ts';

type Kind = 'package' | 'project' | 'image';

const FILES_AT_ONCE = 16;

export class Packages {
  readonly #directory: string;
  readonly #pangu: PanguClient;
  readonly #linked: readonly string[];
  readonly #fetching = new Map<string, Promise<string>>();

  /** @param linked the node's directories whose paths must be valid in images */
  constructor(directory: string, pangu: PanguClient, linked: readonly string[] = []) {
    this.#linked = linked;
    this.#directory = directory;
    this.#pangu = pangu;
  }

  /** @returns the paths in the archive, without those of directories */
  async unpack(path: string, into: string): Promise<string[]> {
    const file = await this.#local('package', path);
    let refusal: unknown;
    // tar can't handle an error of its filter, so the remaining entries are skipped instead.
    const filter = (_: string, { size }: { size: number }): boolean => {
      try {
        assertScratchSpace(into, size);
      } catch (error) {
        refusal ??= error;
      }
      return refusal === undefined;
    };
    // A directory's time changes while it is filled.
    const directories: TimedPath[] = [];
    const files: string[] = [];
    const onReadEntry = ({ type, path, mtime }: ReadEntry): void => {
      if (type !== 'Directory') files.push(path);
      else if (mtime) directories.push({ path, mtime });
    };
    // `strict`: treat absolute paths, paths with ".." and damaged archives as errors instead of warnings.
    const extracted = extract({ file, cwd: into, filter, onReadEntry, strict: true, preserveOwner: false });
    await mapUnpackErrors(
      'package',
      path,
      extracted.then(() => (refusal ? Promise.reject(refusal) : setTimes(into, directories))),
    );
    return files;
  }

  /** Copies the files that a manifest lists. */
  async copyProject(path: string, into: string): Promise<Manifest> {
    const text = await readFile(await this.#local('project', path), 'utf8');
    const copy = async (): Promise<Manifest> => {
      const manifest = manifestSchema.parse(JSON.parse(text));
      for (const directory of new Set(manifest.files.map((file) => dirname(join(into, file.path)))))
        await mkdir(directory, { recursive: true });
      // The first error waits for the running copies, because the directory is removed afterwards.
      const copyOne = async (file: ProjectFile): Promise<void> => {
        const content = await this.#content(path, file);
        assertScratchSpace(into, file.bytes);
        await copyFile(content, join(into, file.path), constants.COPYFILE_FICLONE);
        if (file.isExecutable) await chmod(join(into, file.path), 0o755);
      };
      await inParallelUntilFailure(manifest.files, FILES_AT_ONCE, copyOne);
      const checkoutId = checkoutIdIn(path) ?? '0';
      await setTimes(
        into,
        (manifest.order ?? []).flatMap((group, rank) => group.map((path) => ({ path, mtime: timeOfRank(checkoutId, rank) }))),
      );
      return manifest;
    };
    return mapUnpackErrors('project', path, copy());
  }

  /** The cache is by path, so that no team gets a file of another team by knowing its hash. */
  #content(manifest: string, file: ProjectFile): Promise<string> {
    const path = contentPath(manifest, file);
    const refuse = (why: string): FuxiError =>
      new FuxiError(
        'ProgramNotFound',
        `${file.path} of the project ${why} in Pangu; remove ${manifest} and ${path} there, and submit the job again`,
      );
    return this.#cached(`${shortHash(path)}.content`, file.bytes, async (temporary) => {
      await this.#download(path, temporary).catch((error) => {
        throw hasCode(error, 'ENOENT') ? refuse('is missing') : fetchFailure(error, 'project', path);
      });
      if ((await digestOf(createReadStream(temporary))) !== file.sha256) throw refuse('was changed');
    });
  }

  /** A directory for one version of a file of a named input. The directory has the time of its last use, because containers link to the file. */
  input(key: string, create: (directory: string) => Promise<void>): Promise<string> {
    return this.#cached(`${shortHash(key)}.input`, undefined, create);
  }

  /** Returns the unpacked image, which is shared read-only by the programs of all jobs. */
  async image(path: string): Promise<UnpackedImage> {
    const { name, download } = await this.#find('image', path);
    return this.#image(name, async (directory) => {
      const archive = `${directory}.tar`;
      try {
        await download(archive);
        await mapUnpackErrors('image', path, unpackImage(archive, directory, this.#linked));
      } finally {
        await rm(archive, { force: true });
      }
    });
  }

  /** @param pull is called if the node lacks the image */
  pulledImage(key: string, pull: (unpack: (content: ImageContent) => Promise<void>) => Promise<void>): Promise<UnpackedImage> {
    return this.#image(shortHash(key), (directory) => pull((content) => unpackImage(content, directory, this.#linked)));
  }

  layer(key: string, download: (file: string) => Promise<void>): Promise<string> {
    return this.#cached(`${shortHash(key)}.layer`, undefined, download);
  }

  async #image(id: string, unpack: (directory: string) => Promise<void>): Promise<UnpackedImage> {
    const name = `${shortHash([id, IMAGE_LAYOUT, ...this.#linked].join('\n'))}.image`;
    return { id, ...(await openImage(await this.#cached(name, undefined, unpack))) };
  }

  async #local(kind: 'package' | 'project', path: string): Promise<string> {
    const { name, bytes, download } = await this.#find(kind, path);
    return this.#cached(`${name}.${kind === 'package' ? 'tgz' : 'json'}`, bytes, download);
  }

  async #find(kind: Kind, path: string): Promise<{ name: string; bytes: number; download(file: string): Promise<void> }> {
    let found: Awaited<ReturnType<PanguClient['stat']>>;
    try {
      found = await this.#pangu.stat(path);
    } catch (error) {
      throw fetchFailure(error, kind, path);
    }
    if (found.type !== 'file')
      throw new FuxiError('ProgramNotFound', `the ${kind} ${path} is a directory, not a ${kind === 'image' ? 'tar' : '.tgz'} file`);
    const name = shortHash(`${found.path}\n${found.modifiedAtMs}\n${found.size}`);
    const download = (file: string): Promise<void> =>
      this.#download(path, file).catch((error) => {
        throw fetchFailure(error, kind, path);
      });
    return { name, bytes: found.size, download };
  }

  #download(path: string, file: string): Promise<void> {
    async function* withinSpace(blocks: AsyncIterable<Buffer>): AsyncIterable<Buffer> {
      for await (const block of blocks) {
        assertScratchSpace(dirname(file), block.length);
        yield block;
      }
    }
    return pipeline(this.#pangu.createReadStream(path), withinSpace, createWriteStream(file));
  }

  /** @param bytes the size of a file, which a power loss can leave shorter. @param create writes the missing file or directory */
  #cached(name: string, bytes: number | undefined, create: (temporary: string) => Promise<void>): Promise<string> {
    const local = join(this.#directory, name);
    const provide = async (): Promise<string> => {
      const found = await stat(local).catch(() => undefined);
      if (found && found.size === (bytes ?? found.size)) {
        await utimes(local, new Date(), new Date()); // mark it as used, so that it is not removed yet
        return local;
      }
      const temporary = `${local}.new`;
      await mkdir(this.#directory, { recursive: true });
      await rm(temporary, { recursive: true, force: true });
      try {
        await create(temporary);
        await rename(temporary, local);
      } finally {
        await rm(temporary, { recursive: true, force: true });
      }
      return local;
    };
    if (!this.#fetching.has(name))
      this.#fetching.set(
        name,
        provide().finally(() => this.#fetching.delete(name)),
      );
    return this.#fetching.get(name)!;
  }
}

interface TimedPath {
  path: string;
  mtime: Date;
}

/** Follows no link, because an archive can replace a directory with one. */
async function setTimes(directory: string, paths: readonly TimedPath[]): Promise<void> {
  const root = await realpath(directory);
  await inParallelUntilFailure(paths, FILES_AT_ONCE, async ({ path, mtime }) => {
    const file = resolve(root, path);
    if (file.startsWith(`${root}/`) && (await realpath(file).catch(() => undefined)) === file) await utimes(file, mtime, mtime);
  });
}

const shortHash = (text: string): string => createHash('sha256').update(text).digest('hex').slice(0, 32);

async function mapUnpackErrors<T>(kind: Kind, path: string, done: Promise<T>): Promise<T> {
  try {
    return await done;
  } catch (error) {
    if (kind === 'project' && error instanceof FuxiError) throw error;
    if ((error as NodeJS.ErrnoException).code === 'ENOSPC') throw storageFailure(error, `unpack ${path} on this host`);
    throw new FuxiError('ProgramNotFound', `the ${kind} ${path} cannot be unpacked: ${messageOf(error)}`, { cause: error });
  }
}

function fetchFailure(error: unknown, kind: Kind, path: string): FuxiError {
  if (hasCode(error, 'ENOENT', 'ENOTDIR', 'EISDIR', 'EINVAL'))
    return new FuxiError('ProgramNotFound', `there is no ${kind} ${path}: ${messageOf(error)}`, { cause: error });
  return storageFailure(error, `fetch the ${kind} ${path}`);
}
