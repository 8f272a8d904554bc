/**
 * The unpacked installs on one node. Each is a directory `<key>.<random id>`, so a damaged one can be replaced while programs still use it, and a
 * sandboxed program can't guess the path of another. Its manifest is written last, and lists every file. A directory without a manifest is
 * incomplete, and the time of the manifest is that of the last use.
 */

import { lstatSync, rmSync } from 'node:fs';
import { chmod, mkdir, readdir, readFile, rm, stat, utimes, writeFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { succeeds, tryOr } from '../base/errors.ts';
import { newId } from '../base/ids.ts';

const MANIFEST = 'manifest.json';
/** Synchronous checks are several times as fast. This many take a few milliseconds. */
const CHECKS_PER_TURN = 500;

interface Manifest {
  version: string;
  files: [path: string, fingerprint: string][];
}

/** A directory of the cache, which is not removed before `release`. */
export interface CacheEntry {
  directory: string;
  release(): void;
}

export class LocalCache {
  readonly #directory: string;
  readonly #used = new Set<CacheEntry>();

  constructor(directory: string) {
    this.#directory = directory;
  }

  /** The keys of the entries in use. */
  get usedKeys(): Set<string> {
    return new Set([...this.#used].map(({ directory }) => basename(directory).split('.')[0]!));
  }

  /** Returns a complete and undamaged entry of this version, if there is one. */
  async find(key: string, version: string): Promise<CacheEntry | undefined> {
    for (const name of await this.#names()) {
      if (!name.startsWith(`${key}.`)) continue;
      const entry = this.#use(name);
      if (await isUsable(entry.directory, version)) return entry;
      entry.release();
    }
    return undefined;
  }

  /** Creates an empty entry, which only this process's user can enter. */
  async create(key: string): Promise<CacheEntry> {
    await mkdir(this.#directory, { recursive: true });
    await chmod(this.#directory, 0o711);
    const entry = this.#use(`${key}.${newId()}`);
    await mkdir(entry.directory, { mode: 0o700 }).catch((error) => {
      entry.release();
      throw error;
    });
    return entry;
  }

  /** Makes the files read-only and the entry complete. Directories stay writable for their owner, so that `rm -r` works. */
  async seal({ directory }: CacheEntry, version: string): Promise<void> {
    const files: Manifest['files'] = [];
    const directories = ['.'];
    for (const each of directories) {
      const sealing = (await readdir(join(directory, each))).map(async (name) => {
        const path = join(each, name);
        const found = lstatSync(join(directory, path));
        if (found.isDirectory()) directories.push(path);
        else files.push([path, fingerprintOf(join(directory, path))]);
        if (!found.isSymbolicLink()) await chmod(join(directory, path), found.isDirectory() ? 0o755 : found.mode & 0o100 ? 0o555 : 0o444);
      });
      await Promise.all(sealing);
    }
    await chmod(directory, 0o755);
    await writeFile(join(directory, MANIFEST), JSON.stringify({ version, files } satisfies Manifest));
  }

  async discard(entry: CacheEntry): Promise<void> {
    await remove(entry.directory).finally(entry.release);
  }

  /** Removes the entries that are not in use, if they are incomplete or were last used before `beforeMs`. */
  async sweep(beforeMs: number): Promise<void> {
    for (const name of await this.#names()) {
      const directory = join(this.#directory, name);
      const isUsed = (): boolean => [...this.#used].some((entry) => entry.directory === directory);
      if (isUsed()) await markUsed(directory).catch(() => {}); // it may be incomplete
      const usedAtMs = (await stat(join(directory, MANIFEST)).catch(() => undefined))?.mtimeMs ?? 0;
      if (usedAtMs >= beforeMs || isUsed()) continue;
      // Without this synchronous step, `find` could accept the entry while it is being removed.
      rmSync(join(directory, MANIFEST), { force: true });
      await remove(directory);
    }
  }

  #use(name: string): CacheEntry {
    const entry: CacheEntry = { directory: join(this.#directory, name), release: () => void this.#used.delete(entry) };
    this.#used.add(entry);
    return entry;
  }

  #names(): Promise<string[]> {
    return readdir(this.#directory).catch(() => []);
  }
}

/** Checks an entry against its manifest, and marks it as used. A damaged entry loses its manifest, so the next sweep removes it. */
async function isUsable(directory: string, version: string): Promise<boolean> {
  const text = await readFile(join(directory, MANIFEST), 'utf8').catch(() => '');
  const manifest = tryOr((): Manifest => JSON.parse(text), undefined);
  if (manifest?.version !== version) return false;
  for (const [index, [path, fingerprint]] of manifest.files.entries()) {
    if (index % CHECKS_PER_TURN === 0) await nextTurn();
    if (tryOr(() => fingerprintOf(join(directory, path)), undefined) === fingerprint) continue;
    await rm(join(directory, MANIFEST), { force: true });
    return false;
  }
  return succeeds(markUsed(directory));
}

function fingerprintOf(path: string): string {
  const { size, mtimeMs } = lstatSync(path);
  return `${size} ${mtimeMs}`;
}

const markUsed = (directory: string): Promise<void> => utimes(join(directory, MANIFEST), new Date(), new Date());

/** Retries, because a killed installer or a cancelled download may still create files. */
const remove = (path: string): Promise<void> => rm(path, { recursive: true, force: true, maxRetries: 5, retryDelay: 50 });
