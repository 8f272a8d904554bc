import { type Clock, systemClock } from '../../../base/clock.ts';
import { messageOf } from '../../../base/errors.ts';
import type { Logger } from '../../../base/log.ts';
import { type Random, systemRandom } from '../../../base/random.ts';
import { ChunkError } from '../../chunk-contract.ts';
import { type MeasuredDisk, type ServerSpace, totalSpaceOf } from '../../core/disk-space.ts';
import { pickDisk } from '../../core/pick-disk.ts';
import { type DiskCalls, nodeDisk } from '../disk.ts';
import { ChunkDisk } from './chunk-disk.ts';
import { type DiskConfig, type FoundDisk, findDisks } from './find-disks.ts';
import { readIdentity } from './identity.ts';
import { recoverMoves } from './recover-moves.ts';

/** Number of chunks whose disk is cached: 65536 of them take about 8 MiB. */
const CACHED_MAX = 65_536;

export interface DiskSetOptions extends DiskConfig {
  log: Logger;
  calls?: DiskCalls;
  clock?: Clock;
  random?: Random;
}

/**
 * The disks of one chunk server. No index says which disk has a chunk, so none can be wrong: when a chunk is first used, its name is looked up on all
 * disks in parallel, which takes some tens of microseconds and is skipped if there is only one disk. The result is cached for recently used chunks.
 * So startup takes the same time for any number of chunks, and a disk can be moved manually while the server is stopped.
 */
export class DiskSet {
  readonly #options: DiskSetOptions;
  readonly #calls: DiskCalls;
  readonly #clock: Clock;
  readonly #random: Random;
  #disks: ChunkDisk[] = [];
  /** Known disks that are missing, or were refused, for example because they belong to another node. */
  #unusable: FoundDisk[] = [];
  /** LRU cache of each chunk's disk. */
  readonly #diskByChunk = new Map<string, ChunkDisk>();
  readonly #listeners: ((disk: ChunkDisk) => void)[] = [];

  private constructor(options: DiskSetOptions) {
    this.#options = options;
    this.#calls = options.calls ?? nodeDisk;
    this.#clock = options.clock ?? systemClock;
    this.#random = options.random ?? systemRandom;
  }

  static async open(options: DiskSetOptions): Promise<DiskSet> {
    const set = new DiskSet(options);
    for (const found of await findDisks(options)) await set.#add(found);
    await recoverMoves(set.#disks, options.log);
    return set;
  }

  /** The disks in use, including failed ones. */
  get all(): readonly ChunkDisk[] {
    return this.#disks;
  }

  get usable(): ChunkDisk[] {
    return this.#disks.filter(({ failed }) => !failed);
  }

  /** Whether a disk has failed or is missing, so that some chunks of this server may be inaccessible. */
  get isIncomplete(): boolean {
    return this.isMissingSome || this.#disks.some(({ failed }) => failed);
  }

  get isMissingSome(): boolean {
    return this.#unusable.some(({ state }) => state === 'missing');
  }

  onFailed(listener: (disk: ChunkDisk) => void): void {
    this.#listeners.push(listener);
  }

  /** All known disks with their last measurements. */
  get measured(): MeasuredDisk[] {
    const absent = this.#unusable.map((disk) => ({ ...disk, freeBytes: 0, totalBytes: 0, device: '', busy: 0 }));
    return [...this.#disks.map(({ space }) => space), ...absent];
  }

  get space(): ServerSpace {
    return totalSpaceOf(this.measured);
  }

  async measure(): Promise<void> {
    await Promise.all(this.#disks.map((disk) => disk.measure()));
  }

  /** Runs each disk's health check, and takes missing disks back into use if they have reappeared. */
  async check(): Promise<void> {
    await Promise.all(this.#disks.map((disk) => disk.check()));
    for (const found of this.#unusable.filter(({ state }) => state === 'missing')) {
      const identity = await readIdentity(found.path).catch(() => undefined);
      if (identity?.id !== found.id || identity.node !== this.#options.node) continue;
      this.#unusable = this.#unusable.filter((other) => other !== found);
      await this.#add({ id: found.id, path: found.path, state: 'healthy' });
      this.#options.log.info({ disk: found.id, path: found.path }, 'disk.back');
    }
  }

  /** Chooses a disk for a new chunk. Errors: DiskFailed (no disk accepts chunks). */
  choose(chunkBytes: number): ChunkDisk {
    const candidates = this.#disks.filter(({ acceptsChunks: takes }) => takes);
    const disk = candidates.length === 1 ? candidates[0] : pickDisk(candidates, chunkBytes, this.#random);
    if (!disk) throw new ChunkError('DiskFailed', `no disk of ${this.#options.node} accepts chunks`);
    return disk;
  }

  /** The disks that have a file of this chunk; usually one. Errors: DiskFailed (it is, or may be, on a disk that has failed or is missing). */
  async find(chunk: string): Promise<ChunkDisk[]> {
    const known = this.#diskByChunk.get(chunk);
    if (known) {
      if (known.failed) throw known.failure();
      return [known];
    }
    const { usable } = this;
    if (usable.length === 1 && !this.isIncomplete) return usable;
    const has = await Promise.all(usable.map((disk) => disk.has(chunk)));
    const holders = usable.filter((_, i) => has[i]);
    if (holders.length === 0 && this.isIncomplete)
      throw new ChunkError('DiskFailed', `chunk ${chunk} is on none of the working disks, but other disks have failed or are missing`);
    return holders;
  }

  remember(chunk: string, disk: ChunkDisk): void {
    if (this.#disks.length < 2) return;
    this.#diskByChunk.delete(chunk);
    this.#diskByChunk.set(chunk, disk);
    if (this.#diskByChunk.size > CACHED_MAX) this.#diskByChunk.delete(this.#diskByChunk.keys().next().value!);
  }

  isKnown(chunk: string): boolean {
    return this.#diskByChunk.has(chunk);
  }

  forget(chunk: string): void {
    this.#diskByChunk.delete(chunk);
  }

  close(): void {
    for (const disk of this.#disks) disk.close();
  }

  async #add(found: FoundDisk): Promise<void> {
    const { log } = this.#options;
    const { id, path, state, reason } = found;
    if (state === 'missing' || state === 'refused') {
      log.error({ disk: id, path, state, reason }, 'disk.unusable');
      this.#unusable.push(found);
      return;
    }
    const onFailed = (disk: ChunkDisk): void => {
      log.error({ disk: id, path, reason: disk.space.reason }, 'disk.failed');
      for (const listener of this.#listeners) listener(disk);
    };
    try {
      const options = { id, path, retiring: state === 'retiring', calls: this.#calls, clock: this.#clock, onFailed };
      const disk = await ChunkDisk.open(options);
      await disk.check();
      this.#disks.push(disk);
    } catch (error) {
      log.error({ disk: id, path, error: messageOf(error) }, 'disk.unusable');
      this.#unusable.push({ ...found, state: 'missing', reason: messageOf(error) });
    }
  }
}
