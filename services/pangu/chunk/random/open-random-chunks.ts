import { existsSync } from 'node:fs';
import { readdir, unlink } from 'node:fs/promises';
import { join } from 'node:path';
import { hasCode } from '../../../base/errors.ts';
import { ChunkError } from '../../chunk-contract.ts';
import { toDiskError } from '../disk.ts';
import { Quarantine } from '../disks/quarantine.ts';
import { quickCheckFile } from './quick-check-file.ts';
import { type Expected, RandomChunk } from './random-chunk.ts';
import type { SharedFiles } from './shared-files.ts';

/** Maximum number of idle open chunks. Each has a file descriptor and 64 KiB of checksums per 64 MiB. */
const OPEN_MAX = 256;

/** Cache of the opened chunks of random-access files in one directory: those in use, those with changes only in memory, and recently used ones. */
export class OpenRandomChunks {
  readonly #path: string;
  readonly #files: SharedFiles;
  /** The chunks that are open or being opened, in order of last use. */
  readonly #entries = new Map<string, Promise<RandomChunk>>();
  /** The chunks from `#entries` that have finished opening. */
  readonly #open = new Map<string, RandomChunk>();
  /** During journal replay: for each chunk, the sequence number of the checkpoint before its first record. */
  readonly #bases = new Map<string, number>();

  /** Quarantine for chunks that have no row in the database; undefined until it is opened. */
  quarantine: Quarantine | undefined;

  /** `path`: the directory with `chunks/` and `quarantine/`. */
  constructor(path: string, files: SharedFiles) {
    this.#files = files;
    this.#path = path;
  }

  async openQuarantine(): Promise<void> {
    this.quarantine = await Quarantine.open(this.#path);
  }

  /** Errors: NoChunk. */
  async moveToQuarantine(chunk: string, nowMs: number): Promise<boolean> {
    await this.use(chunk, async (file) => {
      await file.unshare(); // The quarantine needs a chunk in a single file, with no blocks shared with a clone.
      this.forget(file);
    });
    return (await this.quarantine?.add(chunk, nowMs)) ?? false;
  }

  isOnDisk(chunk: string): boolean {
    return existsSync(this.#file(chunk));
  }

  async list(): Promise<string[]> {
    const onDisk = await readdir(join(this.#path, 'chunks')).catch(() => []);
    return [...new Set([...onDisk, ...this.ids()])].sort();
  }

  isOpen(chunk: string): boolean {
    return this.#open.has(chunk);
  }

  ids(): Iterable<string> {
    return this.#open.keys();
  }

  all(): Iterable<RandomChunk> {
    return this.#open.values();
  }

  /** Errors: NoChunk, BadChecksum, DiskFailed, and those of `work`. */
  async use<T>(chunk: string, work: (file: RandomChunk) => Promise<T>): Promise<T> {
    const file = this.#open.get(chunk) ?? (await this.#openOrRestore(chunk, () => this.load(chunk)));
    file.users++;
    try {
      if (file.deleted) throw new ChunkError('NoChunk', `chunk ${chunk} was deleted`);
      return await work(file);
    } finally {
      this.release(file);
    }
  }

  /** Checks a chunk without reading its data. If the chunk was not open, it is closed again at once, so that it does not evict others. */
  async inspect(chunk: string, capacityBytes: number, expected: Partial<Expected>): Promise<void> {
    if (this.#entries.has(chunk)) return this.use(chunk, (file) => file.inspect(expected));
    if (await this.#openOrRestore(chunk, () => quickCheckFile(this.#file(chunk), chunk, capacityBytes, expected))) return;
    const file = await RandomChunk.open(this.#files, chunk, this.#bases.get(chunk));
    await file.inspect(expected).finally(() => file.close());
  }

  /** Opens a chunk's file, and first restores it if it is in quarantine. */
  async #openOrRestore<T>(chunk: string, open: () => Promise<T>): Promise<T> {
    try {
      return await open();
    } catch (error) {
      if (!hasCode(error, 'NoChunk') || !(await this.quarantine?.restore(chunk))) throw error;
      return open();
    }
  }

  release(file: RandomChunk): void {
    file.users--;
    if (file.users === 0 && file.deleted) file.close();
    if (this.#open.size > OPEN_MAX) this.#evictOldest();
  }

  /** Opens a chunk, or returns it if it is open. `base`: during journal replay, the sequence number of the checkpoint that the record follows. */
  async load(chunk: string, base?: number): Promise<RandomChunk> {
    if (base !== undefined && !this.#bases.has(chunk)) this.#bases.set(chunk, base);
    const known = this.#entries.get(chunk);
    if (known) {
      this.#entries.delete(chunk);
      this.#entries.set(chunk, known);
      return known;
    }
    const opening = RandomChunk.open(this.#files, chunk, this.#bases.get(chunk));
    this.#entries.set(chunk, opening);
    try {
      const file = await opening;
      // The chunk may have been deleted or created while it was being opened.
      if (this.#entries.get(chunk) === opening) this.#open.set(chunk, file);
      else file.deleted = true;
      return file;
    } catch (error) {
      if (this.#entries.get(chunk) === opening) this.#entries.delete(chunk);
      throw error;
    }
  }

  make(chunk: string, capacityBytes: number, version: number): RandomChunk {
    const file = RandomChunk.make(this.#files, chunk, capacityBytes, version);
    this.#entries.set(chunk, Promise.resolve(file));
    this.#open.set(chunk, file);
    return file;
  }

  forget(file: RandomChunk): void {
    file.deleted = true;
    this.#entries.delete(file.id);
    this.#open.delete(file.id);
    if (file.users === 0) file.close();
  }

  async unlink(chunk: string): Promise<void> {
    await unlink(this.#file(chunk)).catch((error: NodeJS.ErrnoException) => {
      if (error.code !== 'ENOENT') throw toDiskError(error, `delete chunk ${chunk}`);
    });
    await this.#files.removeLink(chunk);
  }

  replayed(): void {
    this.#bases.clear();
  }

  #evictOldest(): void {
    for (const id of this.#entries.keys()) {
      const file = this.#open.get(id);
      if (!file || file.users > 0 || !file.isClean) continue;
      this.#entries.delete(id);
      this.#open.delete(id);
      file.close();
      return;
    }
  }

  #file(chunk: string): string {
    return this.#files.chunkPath(chunk);
  }
}
