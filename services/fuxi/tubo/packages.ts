/**
 * Tubo's cache of the packages (archives of program files) and images that jobs name in Pangu. Each is fetched once per node, and an image is
 * unpacked only once. The local name is a hash of the file's path, modification time and size, so a replaced file counts as a new one.
 */
import { createHash } from 'node:crypto';
import { createWriteStream } from 'node:fs';
import { mkdir, rename, rm, stat, utimes } from 'node:fs/promises';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { extract } from 'tar';
import { hasCode, messageOf } from '../../base/errors.ts';
import type { PanguClient } from '../../pangu/contract.ts';
import { FuxiError } from '../contract.ts';
import { storageFailure } from '../runner/failures.ts';
import type { ImageOfTask } from '../runner/messages.ts';
import { openImage, unpackImage } from './unpack-image.ts';

type Kind = 'package' | 'image';

export class Packages {
  readonly #directory: string;
  readonly #pangu: PanguClient;
  readonly #fetching = new Map<string, Promise<string>>();

  constructor(directory: string, pangu: PanguClient) {
    this.#directory = directory;
    this.#pangu = pangu;
  }

  async unpack(path: string, into: string): Promise<void> {
    const file = await this.#local('package', path);
    // `strict`: treat absolute paths, paths with ".." and damaged archives as errors instead of warnings.
    await mapUnpackErrors('package', path, extract({ file, cwd: into, strict: true, preserveOwner: false }));
  }

  /** Returns the unpacked image, which is shared read-only by the programs of all jobs. */
  async image(path: string): Promise<ImageOfTask> {
    return openImage(await this.#local('image', path));
  }

  async #local(kind: Kind, path: string): Promise<string> {
    let found: Awaited<ReturnType<PanguClient['stat']>>;
    try {
      found = await this.#pangu.stat(path);
    } catch (error) {
      throw fetchFailure(error, kind, path);
    }
    if (found.type !== 'file')
      throw new FuxiError('ProgramNotFound', `the ${kind} ${path} is a directory, not a ${kind === 'image' ? 'tar' : '.tgz'} file`);
    const digest = createHash('sha256').update(`${found.path}\n${found.modifiedAtMs}\n${found.size}`).digest('hex').slice(0, 32);
    const name = `${digest}.${kind === 'image' ? 'image' : 'tgz'}`;
    let fetching = this.#fetching.get(name);
    if (!fetching) {
      fetching = this.#fetch(kind, path, join(this.#directory, name)).finally(() => this.#fetching.delete(name));
      this.#fetching.set(name, fetching);
    }
    return fetching;
  }

  async #fetch(kind: Kind, path: string, local: string): Promise<string> {
    if (await stat(local).catch(() => undefined)) {
      await utimes(local, new Date(), new Date()); // mark it as used, so that it is not removed yet
      return local;
    }
    await mkdir(this.#directory, { recursive: true });
    const [temporary, unpacked] = [`${local}.new`, `${local}.unpacked`];
    try {
      await pipeline(this.#pangu.createReadStream(path), createWriteStream(temporary)).catch((error) => {
        throw fetchFailure(error, kind, path);
      });
      if (kind === 'image') {
        await rm(unpacked, { recursive: true, force: true });
        await mkdir(unpacked);
        await mapUnpackErrors(kind, path, unpackImage(temporary, unpacked));
        await rename(unpacked, local);
      } else await rename(temporary, local);
    } finally {
      for (const left of [temporary, unpacked]) await rm(left, { recursive: true, force: true });
    }
    return local;
  }
}

async function mapUnpackErrors(kind: Kind, path: string, done: Promise<void>): Promise<void> {
  try {
    await done;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOSPC') throw storageFailure(error, `unpack ${path} on this host`);
    throw new FuxiError('ProgramNotFound', `the ${kind} ${path} cannot be unpacked: ${messageOf(error)}`, { cause: error });
  }
}

function fetchFailure(error: unknown, kind: Kind, path: string): FuxiError {
  if (hasCode(error, 'ENOENT', 'ENOTDIR', 'EISDIR', 'EINVAL'))
    return new FuxiError('ProgramNotFound', `there is no ${kind} ${path}: ${messageOf(error)}`, { cause: error });
  return storageFailure(error, `fetch the ${kind} ${path}`);
}
