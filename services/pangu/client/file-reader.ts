import { hasCode, messageOf } from '../../base/errors.ts';
import { inParallelUntilFailure } from '../../base/in-parallel.ts';
import { recycleAttachment } from '../../kuafu/client.ts';
import { ChunkError, READ_BYTES_MAX } from '../chunk-contract.ts';
import { BLOCK_BYTES, type FileStat, PanguError, type PanguFile, type ReadOptions } from '../contract.ts';
import { cutAtBlocks, findMismatch } from '../core/blocks.ts';
import { cutAtChunks } from '../core/file-ranges.ts';
import { orderReplicas } from '../core/replica-order.ts';
import { crc } from '../crc.ts';
import type { LocatedChunk, Replica } from '../master-contract.ts';
import type { ClientContext } from './context.ts';
import type { ReadResult } from './hedge.ts';
import { reportBadReplica } from './report-bad-replica.ts';
import { visibleLength } from './visible-length.ts';

const READ_TIMEOUT_MS = 10_000;
/** Maximum number of parallel requests of one read. */
const PARALLEL_MAX = 4;
/** Default of `patienceMs`: the total time for which a read is retried while servers of a chunk are down. A restart takes a few seconds. */
const RETRY_TIMEOUT_MS_DEFAULT = 8_000;
const PAUSE_MS = 250;
/** Only hedged reads larger than this are cancelled when another replica answers first. */
const CANCEL_BYTES_MIN = 64 * 1024;

/** Errors that concern the replica and not its server: they are reported to a master. */
const BAD_REPLICA_CODES = ['BadChecksum', 'NoChunk', 'BadRange', 'DiskFailed'];

type LiveReplica = Replica & { address: string };

/** `ticket`: the ticket (a master's signed permission to read) was refused; `bad`: the replica is damaged; `away`: its server is down for now. */
interface Failure {
  kind: 'ticket' | 'bad' | 'away';
  error: unknown;
}

/** Reads an append-only file or a log, even while it grows. Chunk locations are cached, and requested again if no replica answers. */
export class FileReader implements PanguFile {
  readonly path: string;
  readonly stat: FileStat;
  readonly #context: ClientContext;
  readonly #file: string;
  readonly #patienceMs: number;
  #chunks: LocatedChunk[];
  #relocating: Promise<void> | undefined;
  #refreshing: Promise<void> | undefined;
  #closed = false;

  private constructor(
    context: ClientContext,
    stat: FileStat,
    file: string,
    chunks: LocatedChunk[],
    { patienceMs = RETRY_TIMEOUT_MS_DEFAULT }: ReadOptions,
  ) {
    this.#context = context;
    this.path = stat.path;
    this.stat = stat;
    this.#file = file;
    this.#patienceMs = patienceMs;
    this.#chunks = chunks;
  }

  static async open(
    context: ClientContext,
    path: string,
    options: ReadOptions = {},
    opened = context.masters.open({ path, near: context.node }),
  ): Promise<FileReader> {
    const { file, stat, chunks } = await opened;
    const reader = new FileReader(context, { path, ...stat }, file, chunks, options);
    await reader.#refreshOpenChunk();
    return reader;
  }

  /** Refreshes the file's length. While the file is being written, this usually needs no call to a master. */
  async refreshLength(): Promise<void> {
    // A refresh that began earlier may miss a write that was acknowledged before this call. The callers that wait for it share the next one.
    await this.#refreshing;
    this.#refreshing ??= this.#refreshLength().finally(() => {
      this.#refreshing = undefined;
    });
    await this.#refreshing;
  }

  async #refreshLength(): Promise<void> {
    if (this.#chunks.at(-1)?.open && !(await this.#refreshOpenChunk())) return;
    this.#chunks = (await this.#locate()).chunks;
    await this.#refreshOpenChunk();
  }

  /**
   * Updates the length of the last, open chunk. If a log's primary replica gives no length (`unsure`), a master is asked to determine it, until its
   * answer covers all acknowledged records (`settled`). @returns whether to ask for newer chunks. Errors: EIO (a log's servers are down).
   */
  async #refreshOpenChunk(): Promise<boolean> {
    const { clock } = this.#context;
    const giveUpAtMs = clock.monotonicMs() + this.#patienceMs;
    for (;;) {
      const last = this.#chunks.at(-1);
      if (!last?.open) return false;
      const { length, changed, unsure } = await visibleLength(this.#context, last);
      // Another read may have fetched new locations meanwhile.
      const current = this.#chunks.at(-1);
      if (!unsure && current?.chunk === last.chunk && current.open) {
        // The length never decreases, even if a server that comes back reports less.
        if (length > current.length) this.#chunks = [...this.#chunks.slice(0, -1), { ...current, length }];
        return changed;
      }
      if (clock.monotonicMs() >= giveUpAtMs)
        throw new PanguError('EIO', `${this.path}: the servers that have its last records do not answer`, {
          details: { chunk: last.chunk },
        });
      const { chunks, settled } = await this.#locate(unsure ? last.chunk : undefined);
      this.#chunks = chunks;
      // The master does not know the full length of a newer open chunk.
      if (chunks.at(-1)?.chunk !== last.chunk) continue;
      if (settled) return false;
      await clock.sleep(PAUSE_MS);
    }
  }

  /** A log may grow even without an open chunk: it has none while it has no writer. */
  get #mayGrow(): boolean {
    return this.stat.state === 'open' || this.stat.kind === 'log';
  }

  get length(): number {
    const last = this.#chunks.at(-1);
    return last ? last.offset + last.length : 0;
  }

  async read(position: number, length: number): Promise<Buffer> {
    if (this.#closed) throw new PanguError('EBADF', `${this.path} is closed`);
    if (!Number.isSafeInteger(position) || position < 0) throw new PanguError('EINVAL', `position ${position}`);
    if (!Number.isSafeInteger(length) || length < 0) throw new PanguError('EINVAL', `length ${length}`);
    for (;;) {
      // The caller wants more than the known length, so check whether the file has grown.
      if (position + length > this.length && this.#mayGrow) await this.refreshLength();
      try {
        return await this.#read(position, length);
      } catch (error) {
        if (!(error instanceof ChunkTruncated)) throw error;
      }
    }
  }

  async #read(position: number, length: number): Promise<Buffer> {
    const ranges = cutAtChunks(this.#chunks, position, length, READ_BYTES_MAX);
    if (ranges.length === 0) return Buffer.alloc(0);
    if (ranges.length === 1) return this.#readRange(ranges[0]!.chunk, ranges[0]!.offset, ranges[0]!.length);

    const whole = Buffer.allocUnsafeSlow(ranges.reduce((sum, range) => sum + range.length, 0));
    let at = 0;
    await inParallelUntilFailure(ranges, PARALLEL_MAX, async ({ chunk, offset, length }) => {
      const targetOffset = at;
      at += length;
      const piece = await this.#readRange(chunk, offset, length);
      whole.set(piece, targetOffset);
      recycleAttachment(piece);
    });
    return whole;
  }

  async write(): Promise<void> {
    throw new PanguError('EBADF', `${this.path} is open for reading`);
  }

  async pwrite(): Promise<void> {
    throw new PanguError('EBADF', `${this.path} is open for reading`);
  }

  async discard(): Promise<void> {
    throw new PanguError('EBADF', `${this.path} is open for reading`);
  }

  async truncate(): Promise<void> {
    throw new PanguError('EBADF', `${this.path} is open for reading`);
  }

  async flush(): Promise<void> {
    throw new PanguError('EBADF', `${this.path} is open for reading`);
  }

  async sync(): Promise<void> {
    throw new PanguError('EBADF', `${this.path} is open for reading`);
  }

  async close(): Promise<FileStat> {
    this.#closed = true;
    return this.stat.kind === 'log' ? { ...this.stat, size: this.length } : this.stat;
  }

  async abort(): Promise<void> {
    this.#closed = true;
  }

  /** `part`: this range is a half of a larger one that was damaged on every replica, so the damage is already reported. */
  async #readRange(first: LocatedChunk, offset: number, length: number, part = false): Promise<Buffer> {
    const { clock, failures, slow, random, node: own, hedges, local } = this.#context;
    const localBytes = await local.read(first, offset, length);
    if (localBytes) return localBytes;
    const giveUpAtMs = clock.monotonicMs() + this.#patienceMs;
    let chunk = first;
    for (let round = 1; ; round++) {
      let error: unknown = new Error('no server of this chunk is up');
      const nowMs = clock.monotonicMs();
      const failed = (node: string): boolean => failures.isRecent(node, nowMs) || slow.isRecent(node, nowMs);
      const live = orderReplicas(chunk.replicas.filter(isLive), { own, failed, random });
      // An open chunk may have been sealed at less than the length already seen. Its writer will soon report where the rest is.
      let mayRecover = live.length < chunk.replicas.length || chunk.open === true;
      let damaged = live.length > 0;
      const { chunk: id, ticket } = chunk;
      while (live.length > 0) {
        const outcome = await hedges.read<LiveReplica, Buffer, Failure>({
          replicas: live,
          bytes: length,
          ask: (replica, signal) => this.#tryReplica({ chunk: id, ticket }, replica, offset, length, { signal, part }),
          onStall: ({ node }) => slow.note(node, clock.monotonicMs()),
        });
        if ('value' in outcome) return outcome.value;
        error = outcome.failures.at(-1)!.error;
        mayRecover ||= outcome.failures.some(({ kind }) => kind === 'away');
        damaged &&= outcome.failures.every(({ error }) => hasCode(error, 'BadChecksum'));
        // The ticket or its key has expired. The master returns a new one with the locations of the chunk.
        if (outcome.failures.some(({ kind }) => kind === 'ticket')) break;
        live.splice(0, outcome.asked);
      }
      if (damaged && length > BLOCK_BYTES) return this.#readInHalves(chunk, offset, length);
      // Always try a second time with new locations from the master. Try more often only while a server may come back.
      if (round > 1 && (!mayRecover || clock.monotonicMs() >= giveUpAtMs)) {
        throw new PanguError('EIO', `${this.path}: no replica of chunk ${chunk.chunk} can be read: ${messageOf(error)}`, {
          cause: error,
          details: { chunk: chunk.chunk, file: this.#file },
        });
      }
      if (round > 1) await clock.sleep(PAUSE_MS);
      await this.#relocate();
      const relocated = this.#chunks.find((other) => other.chunk === first.chunk);
      if (!relocated)
        throw new PanguError('EIO', `${this.path}: chunk ${first.chunk} no longer exists`, {
          details: { chunk: first.chunk, file: this.#file },
        });
      if (relocated.length < offset + length) throw new ChunkTruncated();
      chunk = relocated;
    }
  }

  /** A block that is damaged on one replica may be valid on another, which may have a different damaged block. */
  async #readInHalves(chunk: LocatedChunk, offset: number, length: number): Promise<Buffer> {
    const pieces = cutAtBlocks(offset, length);
    const { start } = pieces[Math.ceil(pieces.length / 2)]!;
    const halves = [await this.#readRange(chunk, offset, start, true), await this.#readRange(chunk, offset + start, length - start, true)];
    return Buffer.concat(halves);
  }

  async #tryReplica(
    chunk: Pick<LocatedChunk, 'chunk' | 'ticket'>,
    replica: LiveReplica,
    offset: number,
    length: number,
    { signal, part }: { signal: AbortSignal; part: boolean },
  ): Promise<ReadResult<Buffer, Failure>> {
    try {
      return { value: await this.#readReplica(chunk, replica, offset, length, signal) };
    } catch (error) {
      if (signal.aborted) return { failure: { kind: 'away', error } };
      if (hasCode(error, 'NoTicket')) return { failure: { kind: 'ticket', error } };
      const { failures, clock } = this.#context;
      failures.note(replica.node, clock.monotonicMs());
      if (!isBadReplica(error)) return { failure: { kind: 'away', error } };
      if (!part) reportBadReplica(this.#context, chunk.chunk, replica.node, error);
      return { failure: { kind: 'bad', error } };
    }
  }

  async #readReplica(
    { chunk, ticket }: Pick<LocatedChunk, 'chunk' | 'ticket'>,
    { node, address }: LiveReplica,
    offset: number,
    length: number,
    signal: AbortSignal,
  ): Promise<Buffer> {
    // Do not cancel a small read: the reply is probably on its way, and an abort signal would cost more.
    const cancelOption = length > CANCEL_BYTES_MIN ? { signal } : {};
    const { body, attachment } = await this.#context
      .chunkServerAt(address)
      .read({ node, chunk, offset, length, ticket }, { timeoutMs: READ_TIMEOUT_MS, ...cancelOption });
    // This detects errors of the disk and of the transmission.
    if (attachment.length !== length || findMismatch(attachment, offset, body.crcs, crc) >= 0)
      throw new ChunkError('BadChecksum', `bytes of chunk ${chunk} from ${node} do not match their checksums`, { details: { offset } });
    return attachment;
  }

  /** Concurrent reads share one request. */
  #relocate(): Promise<void> {
    this.#relocating ??= this.#locate()
      .then(({ chunks }) => {
        // Keep the length that was already seen: a file that is being written has grown meanwhile.
        const known = new Map(this.#chunks.map((chunk) => [chunk.chunk, chunk]));
        const wasCut = chunks.some(({ chunk, open, length }) => !open && length < (known.get(chunk)?.length ?? 0));
        this.#chunks = wasCut
          ? chunks
          : chunks.filter(({ chunk }) => known.has(chunk)).map((chunk) => ({ ...chunk, length: known.get(chunk.chunk)!.length }));
      })
      .finally(() => {
        this.#relocating = undefined;
      });
    return this.#relocating;
  }

  async #locate(settle?: string): Promise<{ chunks: LocatedChunk[]; settled?: boolean | undefined }> {
    try {
      return await this.#context.masters.locate({ file: this.#file, near: this.#context.node, settle });
    } catch (error) {
      if (hasCode(error, 'ENOENT')) throw new PanguError('ENOENT', `${this.path} was removed while it was read`, { cause: error });
      throw error;
    }
  }
}

/** Thrown when an open chunk was sealed at less than the length already seen, because a server failed. The rest is in the writer's next chunk. */
class ChunkTruncated extends Error {}

function isLive(replica: Replica): replica is LiveReplica {
  return replica.address !== undefined;
}

function isBadReplica(error: unknown): boolean {
  return error instanceof ChunkError && BAD_REPLICA_CODES.includes(error.code);
}
