/**
 * A backup store in a directory. Each file is written to `tmp/`, synced and renamed, so a crash never leaves an incomplete file under its final name.
 * Backups contain keys, so only the owner can access files (0600) and directories (0700).
 */

import { randomUUID } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { mkdir, open, readdir, rename, rm, rmdir, stat } from 'node:fs/promises';
import { dirname, isAbsolute, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { ignoreErrno } from '../base/errno.ts';
import { succeeds } from '../base/errors.ts';
import type { BackupStore, ListedFile } from './contract.ts';
import { BackupError } from './errors.ts';
import { badName, partsOfName } from './file-name.ts';
import { storeFailure } from './store-failure.ts';

const TEMPORARY = 'tmp';
/** A temporary file that has not changed for this long is abandoned. Active writes change their file much more often. */
const ABANDONED_MS = 3_600_000;
const READ_BYTES = 1024 * 1024;
/** Some file systems, such as network shares, can't sync directories. */
const UNSUPPORTED = ['EINVAL', 'EBADF', 'ENOTSUP'];

/** The directory for an absolute path or a `file://` URL. Errors: BadStore. */
export function directoryOf(address: string): string {
  if (isAbsolute(address)) return address;
  const hasOtherScheme = !address.startsWith('file:');
  if (hasOtherScheme) throw new BackupError('BadStore', `${address} is neither an absolute path nor a file:// URL`);
  try {
    return fileURLToPath(address);
  } catch (cause) {
    throw new BackupError('BadStore', `${address} is not a directory on this host`, { cause });
  }
}

export class DirectoryStore implements BackupStore {
  readonly location: string;

  constructor(root: string) {
    this.location = root;
  }

  async put(name: string, content: AsyncIterable<Uint8Array>): Promise<void> {
    const target = this.#pathOf(name);
    const temporary = join(this.location, TEMPORARY, randomUUID());
    await this.#withStoreErrors(mkdir(dirname(temporary), { recursive: true, mode: 0o700 }));
    try {
      const file = await this.#withStoreErrors(open(temporary, 'wx', 0o600));
      try {
        for await (const piece of content) await this.#withStoreErrors(file.writeFile(piece));
        await this.#withStoreErrors(file.sync());
      } finally {
        await this.#withStoreErrors(file.close());
      }
      await this.#withStoreErrors(this.#publish(temporary, target));
    } catch (error) {
      await rm(temporary, { force: true }).catch(() => {}); // the first error is more informative
      throw error;
    }
  }

  async *get(name: string, start = 0): AsyncIterable<Uint8Array> {
    try {
      yield* createReadStream(this.#pathOf(name), { start, highWaterMark: READ_BYTES }) as AsyncIterable<Uint8Array>;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw storeFailure(this.location, error);
      throw new BackupError('NotStored', `${name} is not in ${this.location}`, { cause: error });
    }
  }

  async has(name: string): Promise<boolean> {
    const found = await stat(this.#pathOf(name)).catch((error: NodeJS.ErrnoException) => {
      if (error.code === 'ENOENT') return undefined;
      throw storeFailure(this.location, error);
    });
    return found !== undefined;
  }

  async *list(prefix: string): AsyncIterable<ListedFile> {
    const directory = join(this.location, prefix);
    const entries = await readdir(directory, { withFileTypes: true }).catch((error: NodeJS.ErrnoException) => {
      if (error.code === 'ENOENT') return [];
      throw storeFailure(this.location, error);
    });
    for (const entry of entries) {
      const name = `${prefix}${entry.name}`;
      if (name === TEMPORARY) continue;
      if (entry.isDirectory()) yield* this.list(`${name}/`);
      else if (entry.isFile()) {
        // The file may be deleted at the same time.
        const found = await stat(join(this.location, name)).catch(() => undefined);
        if (found) yield { name, bytes: found.size };
      }
    }
  }

  async remove(name: string): Promise<void> {
    await this.#withStoreErrors(rm(this.#pathOf(name), { force: true }));
    // Delete empty parent directories too.
    for (let above = dirname(name); above !== '.'; above = dirname(above)) {
      const removed = await succeeds(rmdir(join(this.location, above)));
      if (!removed) return;
    }
  }

  async clearAbandoned(nowMs: number): Promise<void> {
    const temporary = join(this.location, TEMPORARY);
    for (const name of await readdir(temporary).catch(() => [])) {
      const path = join(temporary, name);
      const found = await stat(path).catch(() => undefined);
      if (found && found.mtimeMs < nowMs - ABANDONED_MS) await rm(path, { force: true });
    }
  }

  #pathOf(name: string): string {
    const parts = partsOfName(name);
    if (parts[0] === TEMPORARY) throw badName(name);
    return join(this.location, ...parts);
  }

  async #publish(temporary: string, target: string): Promise<void> {
    const made = await mkdir(dirname(target), { recursive: true, mode: 0o700 });
    await rename(temporary, target);
    await this.#syncDirectories(dirname(target), made);
  }

  /** Converts file system errors of `work` to the backup error PlaceFailed, so that callers can tell them from errors of the content stream. */
  #withStoreErrors<T>(work: Promise<T>): Promise<T> {
    return work.catch((error) => {
      throw storeFailure(this.location, error);
    });
  }

  /** Makes a rename durable: syncs the file's directory, and the parents of new directories. */
  async #syncDirectories(directory: string, firstMade: string | undefined): Promise<void> {
    const last = firstMade === undefined ? directory : dirname(firstMade);
    for (let each = directory; ; each = dirname(each)) {
      const handle = await open(each, 'r');
      await handle
        .sync()
        .catch(ignoreErrno(...UNSUPPORTED))
        .finally(() => handle.close());
      if (each === last || each === dirname(each)) return;
    }
  }
}
