import { hasCode, ignoreCodes } from '../../base/errors.ts';
import { newId } from '../../base/ids.ts';
import { TRANSFER_BYTES_MAX } from '../chunk-contract.ts';
import { type FileStat, PanguError, type PanguFile, type WriteOptions } from '../contract.ts';
import type { Allocation, WrittenChunk } from '../master-contract.ts';
import type { Opened } from '../write-contract.ts';
import { releaseBuffer, takeBuffer } from './buffers.ts';
import { checkBytes, checkNewFile } from './check-options.ts';
import { type ChunkRangeOwner, ChunkRangeWriter, type WritePiece } from './chunk-range-writer.ts';
import type { ClientContext } from './context.ts';
import { EarlySealTimer } from './early-seal.ts';
import { pauseForSpace } from './masters.ts';
import { retryWhileNoServer } from './retry-while-no-server.ts';

/** Maximum number of unacknowledged bytes: enough to keep a chain of three servers busy, and to start the next chunk while one is being synced. */
const WINDOW_BYTES = 8 * TRANSFER_BYTES_MAX;
const RELEASE_TIMEOUT_MS = 10_000;
/** How long a failed node is avoided. By then a killed server has restarted, and one that hangs has lost its registration. */
const AVOID_MS = 3_000;
/** Attempts of `append` to open or else create a file: between those two calls, another client may create and remove it. */
const APPEND_TRIES = 5;

/**
 * An append-only file that is being written. Bytes are collected into *pieces* of up to 1 MiB. A *run* is the `ChunkRangeWriter` that sends the
 * pieces of one chunk-sized range of the file to the chunk servers. Chunks are reported to a master only at `sync` and `close`.
 */
export class FileWriter implements PanguFile, ChunkRangeOwner {
  readonly path: string;
  readonly context: ClientContext;
  readonly file: string;
  readonly chunkBytes: number;
  readonly durable: boolean;
  readonly minReplicas: number;
  readonly #preferNode: string | undefined;
  #state: 'open' | 'closing' | 'closed' | 'failed' | 'aborted' = 'open';
  /** The end of the file, including everything accepted so far. */
  #position: number;
  #buffer: Buffer | undefined;
  #filled = 0;
  #run: ChunkRangeWriter | undefined;
  #runs: ChunkRangeWriter[] = [];
  /** The file offset at which the current run's range ends. */
  #runEnd: number;
  /** The run whose chunk was last reported to a master. */
  #reportedRun: ChunkRangeWriter | undefined;
  #synced = false;
  readonly #earlySeal: EarlySealTimer;
  #triedOtherDisks = false;
  #nextIndex: number;
  #nextAllocation: Promise<Allocation> | undefined;
  #unacknowledgedBytes = 0;
  #unacknowledgedPieces = 0;
  #failure: unknown;
  #waiters: (() => void)[] = [];
  #queue: Promise<unknown> = Promise.resolve();
  /** Chunks that were not reported to the master yet. */
  #unreported = new Map<string, WrittenChunk>();
  #stat: Promise<FileStat> | undefined;
  /** Fencing number of the writer's lease: masters refuse requests with an older one (master/files/lease.ts). */
  readonly #epoch: number;
  /** `a`: the file existed before. `w`: the file is invisible until it is closed. `wx`: it is new, and visible at once. */
  readonly #mode: 'a' | 'w' | 'wx';

  private constructor(
    context: ClientContext,
    path: string,
    opened: Pick<Opened, 'file' | 'epoch' | 'size' | 'chunkBytes' | 'minReplicas' | 'nextIndex'>,
    { sync = true, preferNode = context.node }: WriteOptions,
    mode: 'a' | 'w' | 'wx',
  ) {
    this.context = context;
    this.path = path;
    this.file = opened.file;
    this.chunkBytes = opened.chunkBytes;
    this.minReplicas = opened.minReplicas;
    this.durable = sync;
    this.#preferNode = preferNode;
    this.#epoch = opened.epoch;
    this.#nextIndex = opened.nextIndex;
    this.#position = opened.size;
    this.#runEnd = opened.size;
    this.#mode = mode;
    this.#earlySeal = new EarlySealTimer(context.clock, () => this.#syncLater(() => this.#run !== undefined, 'seal'));
  }

  static async create(context: ClientContext, path: string, mode: 'w' | 'wx', options: WriteOptions = {}): Promise<FileWriter> {
    const { preferNode = context.node } = options;
    const fileOptions = checkNewFile(options);
    const file = newId('f');
    const writer = await context.writerLease.writer();
    const { epoch, chunkBytes, ...allocation } = await retryWhileNoServer(context, () =>
      context.masters.create({ file, path, mode, ...fileOptions, preferNode, writer }),
    );
    const opened = { file, epoch, size: 0, chunkBytes, minReplicas: fileOptions.minReplicas, nextIndex: 1 };
    const created = new FileWriter(context, path, opened, options, mode);
    created.#nextAllocation = Promise.resolve(allocation);
    return created;
  }

  static async append(context: ClientContext, path: string, options: WriteOptions = {}): Promise<FileWriter> {
    const writer = await context.writerLease.writer();
    for (let tries = 1; ; tries++) {
      const opened = await context.masters.openForWrite({ requestId: newId(), path, writer }).catch(ignoreCodes('ENOENT'));
      if (opened) return new FileWriter(context, path, opened, options, 'a');
      try {
        return await FileWriter.create(context, path, 'wx', options);
      } catch (error) {
        // Another client created the file first. It may have been removed again by the next attempt.
        if (!hasCode(error, 'EEXIST') || tries === APPEND_TRIES) throw error;
      }
    }
  }

  async read(): Promise<Buffer> {
    throw new PanguError('EBADF', `${this.path} is open for writing`);
  }

  async write(bytes: Uint8Array): Promise<void> {
    this.#checkOpen();
    checkBytes(bytes);
    return this.#enqueue(() => this.#write(bytes));
  }

  async pwrite(): Promise<void> {
    throw new PanguError('EBADF', `${this.path} is not a random file`);
  }

  async discard(): Promise<void> {
    throw new PanguError('EBADF', `${this.path} is not a random file`);
  }

  async truncate(): Promise<void> {
    throw new PanguError('EBADF', `${this.path} is not a random file`);
  }

  /** The first flush of a chunk is a sync, so that a master knows the chunk if the writer and servers fail. Further flushes do not call a master. */
  async flush(): Promise<void> {
    this.#checkOpen();
    return this.#enqueue(async () => {
      this.#checkOpen('closing');
      const isChunkReported =
        this.#run !== undefined && this.#run === this.#reportedRun && this.#unreported.size === 0 && this.#position < this.#runEnd;
      if (!isChunkReported) return this.#sync();
      if (this.#filled > 0) this.#dispatch('none');
      await this.#settled();
      // A chunk that failed meanwhile was sealed, and readers must learn where the rest is.
      if (this.#unreported.size > 0) await this.#sync();
    });
  }

  async sync(): Promise<void> {
    this.#checkOpen();
    return this.#enqueue(async () => {
      this.#checkOpen('closing');
      await this.#sync();
    });
  }

  close({ digest }: { digest?: string } = {}): Promise<FileStat> {
    if (this.#state === 'open') {
      this.#state = 'closing';
      this.#stat = this.#enqueue(() => this.#close(digest).catch((error) => this.#releaseAfterFailure(error)));
      this.#stat.catch(() => {});
    }
    return this.#stat ?? Promise.reject(new PanguError('EBADF', `${this.path} was aborted`));
  }

  async abort(): Promise<void> {
    if (this.#state === 'closed' || this.#state === 'aborted') return;
    this.#state = 'aborted';
    this.failed(new PanguError('EBADF', `${this.path} was aborted`));
    if (this.#mode === 'a') await this.context.masters.release({ file: this.file, epoch: this.#epoch });
    else await this.context.masters.abandon({ file: this.file });
  }

  async #write(bytes: Uint8Array): Promise<void> {
    this.#checkOpen('closing');
    for (let at = 0; at < bytes.length; ) {
      // A full piece waits for the next byte, so that the last piece of the file can include the seal.
      if (this.#filled > 0 && this.#filled === this.#pieceEnd()) {
        this.#dispatch(this.#position === this.#runEnd ? 'seal' : 'none');
        while (this.#unacknowledgedBytes >= WINDOW_BYTES && !this.#failure) await this.#waitForChange();
        this.#checkOpen('closing');
      }
      if (!this.#run || this.#position === this.#runEnd) this.#startRun();
      const freeBytes = this.#pieceEnd() - this.#filled;
      const taken = Math.min(freeBytes, bytes.length - at);
      this.#reserve(this.#filled + taken);
      this.#buffer!.set(at === 0 && taken === bytes.length ? bytes : bytes.subarray(at, at + taken), this.#filled);
      this.#filled += taken;
      this.#position += taken;
      at += taken;
    }
    this.#allocateAhead();
  }

  /** Makes all bytes durable and reports the chunks to a master. With `seal`, the current chunk also ends here. */
  async #sync(finish: 'sync' | 'seal' = 'sync'): Promise<void> {
    const run = this.#run;
    if (run) this.#dispatch(this.#position === this.#runEnd ? 'seal' : finish);
    await this.#settled();
    const { replicas } = await this.#commit(false);
    this.#reportedRun = run;
    this.#synced = true;
    if (run && run === this.#run) this.#earlySeal.synced(run.servers < replicas);
  }

  /** Syncs in the background if the file is still open and `isWanted` still holds. The next call reports errors. */
  #syncLater(isWanted: () => boolean, finish?: 'seal'): void {
    this.#enqueue(async () => {
      if (this.#state === 'open' && isWanted()) await this.#sync(finish);
    }).catch(() => {});
  }

  async #close(digest: string | undefined): Promise<FileStat> {
    if (this.#run) this.#dispatch('seal');
    await this.#settled();
    await this.#nextAllocation?.catch(() => {}); // an unused pre-allocation must finish before the master cleans up
    const stat = await this.#commit(true, digest);
    this.#state = 'closed';
    return { path: this.path, ...stat };
  }

  /** Called when closing failed; the caller will not try again. A new file without any sync is removed, any other is closed at its last sync. */
  async #releaseAfterFailure(error: unknown): Promise<never> {
    if (this.#state === 'closing') {
      this.#state = 'failed';
      this.failed(error);
      const { masters } = this.context;
      const options = { timeoutMs: RELEASE_TIMEOUT_MS };
      const kept = this.#mode === 'a' || this.#synced;
      const releasing = kept
        ? masters.release({ file: this.file, epoch: this.#epoch }, options)
        : masters.abandon({ file: this.file }, options);
      await releasing.catch(() => {}); // if this fails, a master closes the file when this client's session ends
    }
    throw error;
  }

  async #commit(close: boolean, digest?: string) {
    const chunks = [...this.#unreported.values()];
    this.#unreported.clear();
    try {
      return await this.context.masters.commit({ file: this.file, chunks, close, epoch: this.#epoch, digest });
    } catch (error) {
      const failure = this.#translateError(error);
      this.failed(failure);
      throw failure;
    }
  }

  // The methods from here to `failed` implement `ChunkRangeOwner`. `full`: the servers that reported a full disk.

  async refreshAllocation(index: number): Promise<Allocation> {
    try {
      return await this.context.masters.allocate({ file: this.file, index, exclude: [], epoch: this.#epoch });
    } catch (error) {
      throw this.#translateError(error);
    }
  }

  async allocate(offset: number, full: readonly string[] = []): Promise<Allocation> {
    const index = this.#nextIndex++;
    const { context, file } = this;
    const request = (avoid: readonly string[]): Promise<Allocation> =>
      context.masters.allocate({
        file,
        index,
        offset,
        preferNode: this.#preferNode,
        exclude: [...new Set(avoid)],
        written: this.#position,
        epoch: this.#epoch,
      });
    const failedLately = context.failures.recent(context.clock.monotonicMs(), AVOID_MS);
    try {
      // Fall back to nodes that failed recently if no others are left.
      if (full.length > 0)
        return await request([...full, ...failedLately])
          .catch(() => request(full))
          .catch((error) => this.#onOtherDisks(error, request));
      return await retryWhileNoServer(
        context,
        (attempt) => request(attempt === 1 ? failedLately : []),
        () => this.#state === 'aborted' || this.#state === 'failed',
      );
    } catch (error) {
      if (full.length > 0 && hasCode(error, 'EIO')) throw new PanguError('ENOSPC', 'no chunk server has enough space', { cause: error });
      throw this.#translateError(error);
    }
  }

  /** All servers reported a full disk, but a server may have other disks with space, or get space from kept data. So try all servers once more before giving up. */
  async #onOtherDisks(error: unknown, request: (avoid: readonly string[]) => Promise<Allocation>): Promise<Allocation> {
    if (!hasCode(error, 'EIO') || (!(await pauseForSpace(this.context.masters)) && this.#triedOtherDisks)) throw error;
    this.#triedOtherDisks = true;
    return request([]);
  }

  acknowledged(piece: WritePiece, reusable: boolean): void {
    this.#unacknowledgedBytes -= piece.length;
    this.#unacknowledgedPieces--;
    if (reusable) releaseBuffer(piece.bytes);
    this.#wake();
  }

  wrote(chunk: WrittenChunk, early = false): void {
    this.#unreported.set(chunk.chunk, chunk);
    // Readers may have seen more than the acknowledged part of this chunk, and must learn where the rest is.
    if (early && this.#synced) this.#syncLater(() => this.#unreported.size > 0);
  }

  failed(error: unknown): void {
    this.#failure ??= error;
    this.#earlySeal.stop();
    for (const run of this.#runs) run.stop();
    this.#wake();
  }

  /** The size at which the current piece is full: up to the next megabyte of its run, or the run's end. */
  #pieceEnd(): number {
    const start = this.#position - this.#filled - (this.#runEnd - this.chunkBytes);
    return Math.min(TRANSFER_BYTES_MAX - (start % TRANSFER_BYTES_MAX), this.chunkBytes - start);
  }

  #reserve(bytes: number): void {
    if (this.#buffer && this.#buffer.length >= bytes) return;
    const larger = takeBuffer(Math.max(bytes, 2 * (this.#buffer?.length ?? 0)));
    if (this.#buffer) larger.set(this.#buffer.subarray(0, this.#filled));
    this.#buffer = larger;
  }

  #dispatch(finish: WritePiece['finish']): void {
    const bytes = this.#buffer?.subarray(0, this.#filled) ?? Buffer.alloc(0);
    const piece: WritePiece = { start: this.#position - this.#filled, length: this.#filled, bytes, finish, acknowledged: false };
    this.#buffer = undefined;
    this.#filled = 0;
    this.#unacknowledgedBytes += piece.length;
    this.#unacknowledgedPieces++;
    this.#run!.append(piece);
    if (finish !== 'seal') return;
    this.#run = undefined;
    this.#earlySeal.stop();
  }

  #startRun(): void {
    this.#runEnd = this.#position + this.chunkBytes;
    this.#run = new ChunkRangeWriter(this, this.#position, this.#nextAllocation ?? this.allocate(this.#position));
    this.#nextAllocation = undefined;
    this.#runs = this.#unacknowledgedPieces === 0 ? [this.#run] : [...this.#runs, this.#run];
  }

  /** Allocates the next chunk once the current one has only WINDOW_BYTES left. An earlier allocation would more often go unused. */
  #allocateAhead(): void {
    const left = this.#runEnd - this.#position;
    if (!this.#run || this.#nextAllocation || left > Math.min(this.chunkBytes / 2, WINDOW_BYTES)) return;
    this.#nextAllocation = this.allocate(this.#runEnd);
    this.#nextAllocation.catch(() => {}); // handled by the run that needs it
  }

  async #settled(): Promise<void> {
    while (this.#unacknowledgedPieces > 0 && !this.#failure) await this.#waitForChange();
    if (this.#failure) throw this.#failure;
  }

  /** `also: 'closing'` admits calls that were queued before `close`. */
  #checkOpen(also?: 'closing'): void {
    if (this.#failure) throw this.#failure;
    if (this.#state !== 'open' && this.#state !== also) throw new PanguError('EBADF', `${this.path} is closed`);
  }

  /** Translates ENOENT to ESTALE in mode `w`. Such a file is invisible, so only masters can have removed it, considering its writer dead. */
  #translateError(error: unknown): unknown {
    if (this.#mode !== 'w' || !hasCode(error, 'ENOENT') || error.details.file !== this.file) return error;
    return new PanguError('ESTALE', `${this.path}: the session of this writer expired, and its unfinished file was removed`, {
      cause: error,
    });
  }

  /** Serialises calls in the order in which they were made, even if the caller does not await them. */
  #enqueue<T>(work: () => Promise<T>): Promise<T> {
    const run = this.#queue.then(work);
    this.#queue = run.catch(() => {});
    return run;
  }

  #waitForChange(): Promise<void> {
    return new Promise((resolve) => this.#waiters.push(resolve));
  }

  #wake(): void {
    const waiters = this.#waiters;
    this.#waiters = [];
    for (const wake of waiters) wake();
  }
}
