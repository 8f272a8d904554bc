import { hasCode, ignoreCodes } from '../../base/errors.ts';
import { newId } from '../../base/ids.ts';
import { type FileStat, PanguError, type PanguFile, type ReadOptions, type WriteOptions } from '../contract.ts';
import { splitByChunkIndex } from '../core/random-access-ranges.ts';
import { RANDOM_TRANSFER_BYTES_MAX } from '../random-chunk-contract.ts';
import { RANDOM_INDEXES_MAX, type RandomLocation, type RandomOpened } from '../random-contract.ts';
import { checkBytes, checkNewFile } from './check-options.ts';
import type { ClientContext } from './context.ts';
import { RandomChunkWriter, type RandomOwner } from './random-chunk.ts';
import { checkRange, RandomReader } from './random-reader.ts';
import { RandomRepairer } from './random-repairer.ts';
import { RangeLocks } from './range-locks.ts';

type Options = WriteOptions & ReadOptions;

const RETRY_TIMEOUT_MS_DEFAULT = 8_000;
/** Maximum number of parallel requests of one write. */
const PARALLEL_MAX = 8;
/** How often the size and the stamps (each chunk's write counter) go to a master, for readers to see. `sync`, `flush` and `close` report at once. */
const REPORT_MS = 500;
const ALLOCATE_TRIES = 6;
const ALLOCATE_PAUSE_MS = 1_000;
const END = Number.POSITIVE_INFINITY;

/**
 * A random-access file that is open for writing. Writes to the same bytes are applied in the order of the calls, others in parallel (range-locks.ts).
 * Each chunk manages its own replicas (random-chunk.ts). The writer knows the size and reports it to a master at intervals; if it crashes before a
 * report, masters get the size from the chunk servers. `epoch` is the fencing number of the writer's lease, `file` the file's id, and `patienceMs`
 * the retry timeout.
 */
export class RandomFile implements PanguFile, RandomOwner {
  readonly context: ClientContext;
  readonly path: string;
  readonly file: string;
  readonly durable: boolean;
  readonly minReplicas: number;
  readonly quorum: boolean | undefined;
  readonly patienceMs: number;
  readonly #isNew: boolean;
  readonly #chunkBytes: number;
  readonly #preferNode: string | undefined;
  readonly #ranges = new RangeLocks();
  readonly #chunks = new Map<number, RandomChunkWriter>();
  readonly #reader: RandomReader;
  #epoch: number;
  #size: number;
  /** The offset of the next `write` while earlier ones are still running. */
  #appendAt = 0;
  #reportedSize: number;
  /** The size up to which the file may grow without asking a master: the end of the last chunk, or less if there is a quota. */
  #lengthMax: number;
  #reserving: Promise<unknown> = Promise.resolve();
  #masterQueue: Promise<unknown> = Promise.resolve();
  /** Chunks whose latest stamp is not reported to a master yet. */
  readonly #unreported = new Set<RandomChunkWriter>();
  #reportTimer: NodeJS.Timeout | undefined;
  readonly #repairer: RandomRepairer;
  #state: 'open' | 'closing' | 'closed' = 'open';
  #failure: unknown;
  /** A write failed, so the replicas may differ. */
  #torn = false;
  #closing: Promise<FileStat> | undefined;

  private constructor(context: ClientContext, path: string, opened: RandomOpened, options: Options, isNew: boolean) {
    const { sync = true, preferNode = context.node, patienceMs = RETRY_TIMEOUT_MS_DEFAULT } = options;
    this.context = context;
    this.path = path;
    this.file = opened.file;
    this.durable = sync;
    this.minReplicas = opened.minReplicas;
    this.quorum = options.quorum;
    this.patienceMs = patienceMs;
    this.#isNew = isNew;
    this.#chunkBytes = opened.chunkBytes;
    this.#preferNode = preferNode;
    this.#epoch = opened.epoch;
    this.#size = opened.size;
    this.#reportedSize = opened.size;
    this.#lengthMax = opened.size;
    const stat = { path, type: 'file', kind: 'random', state: 'open', size: opened.size, chunkBytes: opened.chunkBytes } as FileStat;
    this.#reader = new RandomReader(context, opened.file, stat, { patienceMs }, (index) => this.#chunks.get(index)?.stamp ?? 0);
    this.#repairer = new RandomRepairer({
      context,
      file: opened.file,
      epoch: () => this.#epoch,
      chunk: (index) => this.#chunk(index),
      hold: (index, work) => this.#ranges.hold(index * this.#chunkBytes, (index + 1) * this.#chunkBytes, work),
    });
    if (!isNew) this.#repairer.soon();
  }

  static async create(context: ClientContext, path: string, mode: 'w' | 'wx', options: Options = {}): Promise<RandomFile> {
    const request = checkNewFile(options);
    const writer = await context.writerLease.writer();
    const file = newId('f');
    const opened = await context.masters.randomCreate({ file, path, mode, ...request, writer });
    return new RandomFile(context, path, opened, options, true);
  }

  /** Opens an existing file: EBUSY while another writer has it open. */
  static async open(context: ClientContext, path: string, options: Options = {}): Promise<RandomFile> {
    const writer = await context.writerLease.writer();
    return new RandomFile(context, path, await context.masters.randomOpen({ requestId: newId(), path, writer }), options, false);
  }

  get length(): number {
    return this.#size;
  }

  async read(position: number, length: number): Promise<Buffer> {
    this.#checkOpen();
    checkRange(position, length);
    await this.#ranges.settled(position, position + length);
    return this.#reader.readUpTo(position, length, this.#size);
  }

  async write(bytes: Uint8Array): Promise<void> {
    checkBytes(bytes);
    const position = Math.max(this.#size, this.#appendAt);
    this.#appendAt = position + bytes.length;
    return this.pwrite(position, bytes);
  }

  async pwrite(position: number, bytes: Uint8Array): Promise<void> {
    this.#checkOpen();
    checkBytes(bytes);
    checkRange(position, bytes.length);
    if (bytes.length === 0) return;
    const end = position + bytes.length;
    if (!Number.isSafeInteger(end) || end > this.#chunkBytes * 2 ** 31)
      throw new PanguError('EINVAL', `a file cannot be ${end} bytes long`);
    await this.#ranges.hold(position, end, async () => {
      if (this.#failure) throw this.#failure;
      const pieces = splitByChunkIndex(position, bytes.length, this.#chunkBytes, RANDOM_TRANSFER_BYTES_MAX);
      let next = 0;
      const worker = async (): Promise<void> => {
        while (next < pieces.length) {
          const { index, offset, length, start } = pieces[next++]!;
          const chunk = this.#chunk(index);
          await chunk.write(offset, length === bytes.length ? bytes : bytes.subarray(start, start + length));
          if (this.durable) this.#reportStampSoon(chunk);
        }
      };
      await this.#failIfTorn(async () => {
        if (end > this.#lengthMax) await this.#reserveUpTo(end);
        await (pieces.length === 1 ? worker() : allOrFirstError(Array.from({ length: Math.min(PARALLEL_MAX, pieces.length) }, worker)));
      });
      this.#growTo(end);
    });
  }

  /** Waits for all earlier operations and blocks later ones, because chunks are removed and the epoch changes. */
  async truncate(length: number): Promise<void> {
    this.#checkOpen();
    checkRange(length, 0);
    await this.#ranges.hold(0, END, async () => {
      if (this.#failure) throw this.#failure;
      const { masters } = this.context;
      const before = this.#size;
      if (length >= before) {
        await this.#report(false, length);
        return;
      }
      const cutting = await this.#enqueue(async () => {
        const cut = await masters.randomTruncate({ requestId: newId(), file: this.file, epoch: this.#epoch, length });
        this.#epoch = cut.epoch;
        this.#size = length;
        this.#reportedSize = length;
        this.#lengthMax = length;
        this.#appendAt = length;
        return cut.cutting;
      });
      for (const index of this.#chunks.keys()) if (index * this.#chunkBytes >= length) this.#chunks.delete(index);
      this.#reader.forget();
      if (!cutting) return;
      const index = Math.floor(length / this.#chunkBytes);
      // The new end lies inside a chunk, so truncate that chunk. Any error fails the file, even ENOSPC (a chunk shared with a clone needs space for
      // this): if the file grew again, old bytes would reappear.
      await this.#failIfTorn(() => this.#chunk(index).cut(length % this.#chunkBytes), []);
      this.#reportStampSoon(this.#chunk(index));
      await this.#report(false);
      await this.#failIfLost(masters.randomCutDone({ file: this.file, epoch: this.#epoch, length }));
    });
  }

  async discard(position: number, length: number): Promise<void> {
    this.#checkOpen();
    checkRange(position, length);
    const first = Math.ceil(position / this.#chunkBytes);
    const end = Math.min(Math.floor((position + length) / this.#chunkBytes), Math.ceil(this.#size / this.#chunkBytes));
    const { context, file } = this;
    for (let from = first; from < end; from += RANDOM_INDEXES_MAX) {
      const indexes = Array.from({ length: Math.min(RANDOM_INDEXES_MAX, end - from) }, (_, i) => from + i);
      await this.#ranges.hold(from * this.#chunkBytes, (from + indexes.length) * this.#chunkBytes, async () => {
        if (this.#failure) throw this.#failure;
        const { chunks } = await this.#failIfLost(context.masters.randomLocate({ file, indexes }));
        if (chunks.length === 0) return;
        // After a failure it is unknown whether the chunks exist, so no write may follow.
        await this.#failIfTorn(
          () => context.masters.randomDiscard({ file, epoch: this.#epoch, chunks: chunks.map(({ chunk }) => chunk) }),
          [],
        );
        for (const { index } of chunks) {
          this.#chunks.delete(index);
          this.#reader.forget(index);
        }
      });
    }
  }

  async flush(): Promise<void> {
    this.#checkOpen();
    await this.#ranges.settled(0, END);
    await this.#report(false);
  }

  async sync(): Promise<void> {
    this.#checkOpen();
    await this.#ranges.settled(0, END);
    await this.#syncChunks();
    await this.#report(false);
  }

  /** Runs `work` after all earlier operations are synced, and before later ones start. `work` gets an upper bound on the number of chunks. */
  async whilePaused<T>(work: (chunks: number) => Promise<T>): Promise<T> {
    this.#checkOpen();
    return this.#ranges.hold(0, END, async () => {
      await this.#syncChunks();
      await this.#report(false);
      return work(Math.ceil(this.#size / this.#chunkBytes));
    });
  }

  close(): Promise<FileStat> {
    if (!this.#closing) {
      this.#state = 'closing';
      clearTimeout(this.#reportTimer);
      this.#repairer.stop();
      this.#closing = this.#close();
      this.#closing.catch(() => {});
    }
    return this.#closing;
  }

  /** Removes a new file. A file that existed before is closed and keeps what was written. */
  async abort(): Promise<void> {
    if (this.#state !== 'open') return;
    if (!this.#isNew) {
      await this.close().catch(ignoreCodes('ESTALE', 'ENOENT'));
      return;
    }
    this.#state = 'closed';
    this.failed(new PanguError('EBADF', `${this.path} was aborted`));
    clearTimeout(this.#reportTimer);
    this.#repairer.stop();
    await this.context.masters.abandon({ file: this.file });
  }

  async #close(): Promise<FileStat> {
    return this.#ranges.hold(0, END, async () => {
      if (this.#torn) await this.#release();
      if (this.#failure) throw this.#failure;
      await this.#syncChunks();
      const stat = await this.#report(true).catch(async (error) => {
        // Remove a new file that is not visible yet and would exceed a quota at its target path.
        if (this.#isNew && hasCode(error, 'EDQUOT')) await this.context.masters.abandon({ file: this.file }).catch(() => {});
        throw error;
      });
      this.#state = 'closed';
      return { path: this.path, ...stat };
    });
  }

  /** Hands the file to the masters for recovery. Reports the last stamps first, so that recovery cannot mistake a stale replica for a complete one. */
  async #release(): Promise<void> {
    const held = { file: this.file, epoch: this.#epoch };
    const stamps = [...this.#unreported].flatMap(({ synced }) => synced ?? []);
    if (stamps.length > 0) await this.context.masters.randomCommit({ ...held, size: 0, close: false, stamps }).catch(() => {}); // `release` reports the error
    await this.context.masters.release(held);
  }

  // `epoch`, `allocate`, `moved`, `suspect` and `failed` implement `RandomOwner`, through which the chunk writers call this file.

  epoch(): number {
    return this.#epoch;
  }

  allocate(index: number): Promise<RandomLocation> {
    return this.#allocate(index);
  }

  /** Raises `#lengthMax` to at least `end`. Requests run in turn, since one often makes the next unnecessary. Errors: EDQUOT, those of `allocate`. */
  #reserveUpTo(end: number): Promise<void> {
    const reservation = this.#reserving.then(async () => {
      if (end <= this.#lengthMax) return;
      const index = Math.floor((end - 1) / this.#chunkBytes);
      const { lengthMax = (index + 1) * this.#chunkBytes, ...location } = await this.#allocate(index, end);
      this.#lengthMax = Math.max(end, lengthMax);
      this.#chunk(index).initLocation(location);
    });
    this.#reserving = reservation.catch(() => {});
    return reservation;
  }

  async #allocate(index: number, end?: number): Promise<RandomLocation & { lengthMax?: number }> {
    const { context, file } = this;
    for (let attempt = 1; ; attempt++) {
      try {
        const request = { file, epoch: this.#epoch, index, preferNode: this.#preferNode, end, quorum: this.quorum };
        const location = await context.masters.randomAllocate(request);
        if (location.replicas.length < location.wanted) this.#repairer.soon();
        return location;
      } catch (error) {
        if (hasCode(error, 'ESTALE', 'ENOENT')) this.failed(error);
        if (!hasCode(error, 'EIO') || attempt === ALLOCATE_TRIES || this.#failure) throw error;
        await context.clock.sleep(ALLOCATE_PAUSE_MS);
      }
    }
  }

  moved(index: number): void {
    this.#reader.forget(index);
    this.#repairer.soon();
  }

  suspect(node: string): void {
    for (const chunk of this.#chunks.values()) chunk.suspect(node);
  }

  failed(error: unknown): void {
    this.#failure ??= error;
    clearTimeout(this.#reportTimer);
    this.#repairer.stop();
  }

  /**
   * Runs a write, and fails the file if the write fails. The write may have reached only some replicas, and readers must not see it appear and
   * disappear. So no more writes are accepted, and closing triggers recovery, which makes the replicas equal. `harmlessCodes`: errors that change no
   * replica.
   */
  async #failIfTorn(write: () => Promise<unknown>, harmlessCodes: readonly string[] = ['ENOSPC', 'EDQUOT']): Promise<void> {
    try {
      await write();
    } catch (error) {
      if (!hasCode(error, ...harmlessCodes)) {
        this.#torn = true;
        this.failed(error);
      }
      throw error;
    }
  }

  #chunk(index: number): RandomChunkWriter {
    const existing = this.#chunks.get(index);
    if (existing) return existing;
    const chunk = new RandomChunkWriter(this, index);
    this.#chunks.set(index, chunk);
    return chunk;
  }

  async #syncChunks(): Promise<void> {
    if (this.#failure) throw this.#failure;
    const unsynced = [...this.#chunks.values()].filter(({ isUnsynced }) => isUnsynced);
    await Promise.all(unsynced.map((chunk) => chunk.sync()));
    for (const chunk of unsynced) this.#reportStampSoon(chunk);
  }

  #reportStampSoon(chunk: RandomChunkWriter): void {
    this.#unreported.add(chunk);
    this.#reportSoon();
  }

  #growTo(end: number): void {
    if (end <= this.#size) return;
    this.#size = end;
    this.#reportSoon();
  }

  #reportSoon(): void {
    if (this.#state !== 'open' || this.#failure) return;
    this.#reportTimer ??= setTimeout(() => {
      this.#reportTimer = undefined;
      if (this.#state === 'open') this.#report(false).catch(() => this.#reportSoon());
    }, REPORT_MS).unref();
  }

  /** Reports the size and stamps to a master. `grownTo`: the new size that the file should get if a quota permits it. */
  #report(close: boolean, grownTo?: number): Promise<Omit<FileStat, 'path'>> {
    return this.#enqueue(async () => {
      const size = grownTo ?? this.#size;
      if (!close && size === this.#reportedSize && this.#unreported.size === 0) return undefined as never; // only `close` uses the result
      const reported = new Map([...this.#unreported].map((chunk) => [chunk, chunk.synced]));
      const stamps = [...reported.values()].filter((synced) => synced !== undefined);
      const request = { file: this.file, epoch: this.#epoch, size, close, stamps, ...(grownTo === undefined ? {} : { grow: true }) };
      const { lengthMax, ...stat } = await this.context.masters.randomCommit(request);
      for (const [chunk, synced] of reported) if (chunk.synced?.stamp === synced?.stamp) this.#unreported.delete(chunk);
      this.#reportedSize = size;
      if (grownTo !== undefined) this.#size = grownTo;
      if (lengthMax !== undefined) this.#lengthMax = lengthMax;
      return stat;
    });
  }

  /** Serialises calls to a master, so that each uses the epoch that the previous one returned. */
  #enqueue<T>(call: () => Promise<T>): Promise<T> {
    const reported = this.#masterQueue.then(async () => {
      if (this.#failure) throw this.#failure;
      return this.#failIfLost(call());
    });
    this.#masterQueue = reported.catch(() => {});
    return reported;
  }

  async #failIfLost<T>(request: Promise<T>): Promise<T> {
    try {
      return await request;
    } catch (error) {
      if (hasCode(error, 'ESTALE', 'ENOENT', 'EBADF')) this.failed(error);
      throw error;
    }
  }

  #checkOpen(): void {
    if (this.#failure) throw this.#failure;
    if (this.#state !== 'open') throw new PanguError('EBADF', `${this.path} is closed`);
  }
}

/** Waits for all promises before it throws the first error: no request may outlive its range lock. */
async function allOrFirstError(work: Promise<void>[]): Promise<void> {
  for (const result of await Promise.allSettled(work)) if (result.status === 'rejected') throw result.reason;
}
