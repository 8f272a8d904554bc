/** An LRU disk cache of parts of remote files, shared by queries. Each part is fetched once, and files in use are never evicted. */

import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { isAlmostFull } from '../../base/disk-reserve.ts';
import { newId } from '../../base/ids.ts';
import { assertScratchSpace, measureDisk } from '../../base/measure-disk.ts';

type Part = string | number;

export interface LocalFile {
  readonly path: string;
  /** Waits until all these parts are on disk. `fetch` downloads the missing parts and returns their bytes; its first call creates the file. */
  complete(parts: readonly Part[], fetch: (missing: Part[]) => Promise<number>): Promise<void>;
}

export interface UsedFiles {
  /** Keeps a cached file for this query until `end`. `key` identifies the content; `isShared`: the key means the same for all queries. */
  use(key: string, isShared: boolean): LocalFile;
  end(): Promise<void>;
}

interface CacheEntry {
  key: string;
  path: string;
  isPrivate: boolean;
  bytes: number;
  users: number;
  parts: Map<Part, Promise<void>>;
}

export class LocalFiles {
  readonly #directory: string;
  readonly #bytesMax: number;
  /** In LRU order, oldest first. */
  readonly #files = new Map<string, CacheEntry>();
  #bytes = 0;

  constructor(directory: string, bytesMax: number) {
    this.#directory = directory;
    this.#bytesMax = bytesMax;
  }

  begin(): UsedFiles {
    const used = new Set<CacheEntry>();
    const owner = newId();
    return {
      use: (key, isShared) => {
        const file = this.#use(isShared ? key : `${owner} ${key}`, !isShared);
        if (!used.has(file)) file.users++;
        used.add(file);
        return { path: file.path, complete: (parts, fetch) => this.#complete(file, parts, fetch) };
      },
      end: async () => {
        for (const file of used) file.users--;
        used.clear();
        await this.#evict();
      },
    };
  }

  /** Evicts each file as soon as no query uses it. */
  clear(): Promise<void> {
    for (const file of this.#files.values()) file.isPrivate = true;
    return this.#evict();
  }

  #use(key: string, isPrivate: boolean): CacheEntry {
    const file = this.#files.get(key) ?? { key, path: join(this.#directory, newId()), isPrivate, bytes: 0, users: 0, parts: new Map() };
    this.#files.delete(key);
    this.#files.set(key, file);
    return file;
  }

  async #complete(file: CacheEntry, parts: readonly Part[], fetch: (missing: Part[]) => Promise<number>): Promise<void> {
    for (;;) {
      const missing = parts.filter((part) => !file.parts.has(part));
      if (missing.length > 0) {
        assertScratchSpace(this.#directory, 0);
        const fetching = fetch(missing).then((bytes) => {
          file.bytes += bytes;
          this.#bytes += bytes;
        });
        for (const part of missing) file.parts.set(part, fetching);
        await fetching.catch((error) => {
          for (const part of missing) file.parts.delete(part);
          throw error;
        });
      }
      // Another query that was fetching some of these parts may have been cancelled. Then they are missing again.
      const fetches = parts.map((part) => file.parts.get(part));
      const ends = await Promise.allSettled(fetches);
      if (ends.every(({ status }, i) => fetches[i] !== undefined && status === 'fulfilled')) return;
    }
  }

  async #evict(): Promise<void> {
    const bytesMax = (await measureDisk(this.#directory).then(isAlmostFull, () => false)) ? 0 : this.#bytesMax;
    const evicted: CacheEntry[] = [];
    for (const file of this.#files.values()) {
      if (file.users > 0 || (!file.isPrivate && this.#bytes <= bytesMax)) continue;
      this.#files.delete(file.key);
      this.#bytes -= file.bytes;
      evicted.push(file);
    }
    await Promise.all(evicted.map(({ path }) => rm(path, { force: true })));
  }
}
