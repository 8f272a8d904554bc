/** A backup store in a directory of Pangu, for the archives of databases. A file appears when it is closed, so it is always complete. */
import { posix } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { hasCode, ignoreCodes } from '../base/errors.ts';
import type { PanguClient } from '../pangu/contract.ts';
import type { BackupStore, ListedFile } from './contract.ts';
import { BackupError } from './errors.ts';
import { partsOfName } from './file-name.ts';

export class PanguStore implements BackupStore {
  readonly location: string;
  readonly #pangu: PanguClient;

  constructor(pangu: PanguClient, directory: string) {
    this.#pangu = pangu;
    this.location = directory;
  }

  async put(name: string, content: AsyncIterable<Uint8Array>): Promise<void> {
    await pipeline(content, this.#pangu.createWriteStream(this.#pathOf(name), { parents: true }));
  }

  async *get(name: string, start = 0): AsyncIterable<Uint8Array> {
    try {
      yield* this.#pangu.createReadStream(this.#pathOf(name), { start }) as AsyncIterable<Uint8Array>;
    } catch (error) {
      if (!hasCode(error, 'ENOENT')) throw error;
      throw new BackupError('NotStored', `${name} is not in ${this.location}`, { cause: error });
    }
  }

  async has(name: string): Promise<boolean> {
    return (await this.#pangu.stat(this.#pathOf(name)).catch(ignoreCodes('ENOENT'))) !== undefined;
  }

  async *list(prefix: string): AsyncIterable<ListedFile> {
    try {
      for await (const { path, type, size } of this.#pangu.readdir(posix.join(this.location, prefix, '.'))) {
        const name = `${prefix}${posix.basename(path)}`;
        if (type === 'directory') yield* this.list(`${name}/`);
        else yield { name, bytes: size };
      }
    } catch (error) {
      if (!hasCode(error, 'ENOENT')) throw error;
    }
  }

  /** Also removes parent directories that become empty. */
  async remove(name: string): Promise<void> {
    const options = { force: true, skipTrash: true };
    for (let path = this.#pathOf(name); path.length >= this.location.length; path = posix.dirname(path))
      if (!(await this.#pangu.rm(path, options).then(() => true, ignoreCodes('ENOTEMPTY')))) return;
  }

  /** Nothing to do: Pangu itself removes files that were never closed. */
  async clearAbandoned(): Promise<void> {}

  #pathOf(name: string): string {
    return posix.join(this.location, ...partsOfName(name));
  }
}
