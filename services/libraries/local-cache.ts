/**
 * The unpacked installs on one node. Each is a directory `<key>.<random id>`, so a damaged one can be replaced while programs still use it, and a
 * sandboxed program can't guess the path of another. Its manifest is written last, and lists every file. A directory without a manifest is
 * incomplete, and the time of the manifest is that of the last use.
 */

import { lstatSync, rmSync } from 'node:fs';
import { chmod, mkdir, readdir, readFile, rename, rm, stat, utimes, writeFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { succeeds, tryOr } from '../base/errors.ts';
import { newId } from '../base/ids.ts';
import { runProgram } from '../base/run-program.ts';
import { HOUR_MS } from '../base/units.ts';
import type { Tree } from './tree-process.ts';
import { fingerprintOf } from './trees/fingerprint.mjs';

const MANIFEST = 'manifest.json';
/** Synchronous checks are several times as fast. They give way to other work after this time. */
const TURN_MS = 5;

export interface Manifest {
  version: string;
  files: Tree['files'];
  /** Set until the bytecode has been added. */
  lacksBytecode?: boolean;
}

/** A directory of the cache, which is not removed before `release`. */
export interface CacheEntry {
  directory: string;
  /** Set once the entry is complete. */
  manifest?: Manifest;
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
      entry.manifest = await checkedManifest(entry.directory, version);
      if (entry.manifest) return entry;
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

  /** Another use of an entry, with its own `release`. */
  share({ directory }: CacheEntry): CacheEntry {
    return this.#use(basename(directory));
  }

  /** Lets programs enter an entry whose files are sealed. */
  open({ directory }: CacheEntry): Promise<void> {
    return chmod(directory, 0o755);
  }

  /** Lets `find` return the entry. */
  async complete(entry: CacheEntry, manifest: Manifest): Promise<void> {
    const file = join(entry.directory, MANIFEST);
    await writeFile(`${file}.new`, JSON.stringify(manifest));
    await rename(`${file}.new`, file);
    entry.manifest = manifest;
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
async function checkedManifest(directory: string, version: string): Promise<Manifest | undefined> {
  const text = await readFile(join(directory, MANIFEST), 'utf8').catch(() => '');
  const manifest = tryOr((): Manifest => JSON.parse(text), undefined);
  if (manifest?.version !== version) return undefined;
  let turnAtMs = 0;
  for (const [path, fingerprint] of manifest.files) {
    if (performance.now() - turnAtMs > TURN_MS) turnAtMs = await nextTurn().then(() => performance.now());
    if (tryOr(() => fingerprintOf(lstatSync(join(directory, path))), undefined) === fingerprint) continue;
    await rm(join(directory, MANIFEST), { force: true });
    return undefined;
  }
  return (await succeeds(markUsed(directory))) ? manifest : undefined;
}

const markUsed = (directory: string): Promise<void> => utimes(join(directory, MANIFEST), new Date(), new Date());

/** Node's `rm` would queue all files in the thread pool at once. It tries twice, because a killed installer may still create files. */
async function remove(path: string): Promise<void> {
  const run = (): Promise<unknown> => runProgram('rm', ['-rf', '--', path], { timeoutMs: HOUR_MS });
  await run().catch(run);
}
