import { createHash } from 'node:crypto';
import { setMaxListeners } from 'node:events';
import { asCompleted } from '../../base/as-completed.ts';
import { type Clock, systemClock } from '../../base/clock.ts';
import { messageOf } from '../../base/errors.ts';
import { newId } from '../../base/ids.ts';
import { systemRandom } from '../../base/random.ts';
import type { KuafuClient } from '../../kuafu/contract.ts';
import { TRANSFER_BYTES_MAX } from '../chunk-contract.ts';
import { chunkServersAt } from '../chunk-servers-at.ts';
import { PanguError } from '../contract.ts';
import { objectName } from '../core/chunk-object.ts';
import type { ChunkToSave } from '../core/chunks-to-save.ts';
import { NodeFailures } from '../core/node-failures.ts';
import { RateLimiter } from '../core/pace.ts';
import { blockChecksum, blocksIn, decodeChecksums, encodeChecksums, RANDOM_BLOCK_BYTES } from '../core/random-format.ts';
import { crc } from '../crc.ts';
import { findChunkObject, type ObjectStore, type StoredChunk, writeChunkObject } from './chunk-object.ts';
import { ChunkSource, type SourceContext } from './chunk-source.ts';
import { connectMasters } from './masters.ts';

export interface SaveChunksOptions {
  kuafu: KuafuClient;
  cluster: string;
  /** The rows of the SQL query `CHUNKS_TO_SAVE`. */
  chunks: AsyncIterable<ChunkToSave> | Iterable<ChunkToSave>;
  store: ObjectStore;
  signal?: AbortSignal;
  /** Number of chunks in parallel; each needs about 3 MiB of memory. @default 8 */
  parallel?: number;
  /** Rate limit for all chunks together. @default no limit */
  bytesPerSecond?: number;
  clock?: Clock;
}

/**
 * `copied`: written now. `there`: the store already had it. `failed`: no server could return it; see `reason`. `settled` is false for a chunk of a
 * random-access file that kept changing: each block is consistent, but the blocks may be from different points in time.
 */
export type SavedOutcome =
  | { outcome: 'copied'; stored: StoredChunk; settled: boolean }
  | { outcome: 'there'; stored: StoredChunk }
  | { outcome: 'failed'; chunk: string; reason: string };

const PARALLEL_DEFAULT = 8;
/** Maximum number of reads of a chunk that keeps changing. The last read is accepted even if the chunk changed. */
const READS_MAX = 3;

/**
 * Copies chunks to a backup in parallel, and yields each result as soon as it is complete. A repeated run skips what the store already has. Deletions
 * must be suspended (`holdDeletions`) from before Pangu's tables are read until this has finished. The run continues after an unreadable chunk, but
 * not after an error of the store or of the masters.
 */
export async function* saveChunks(options: SaveChunksOptions): AsyncGenerator<SavedOutcome> {
  const stopController = new AbortController();
  const signal = options.signal ? AbortSignal.any([options.signal, stopController.signal]) : stopController.signal;
  // Every running call listens to this signal, so lift Node's listener limit.
  setMaxListeners(0, signal);
  const saver = new ChunkSaver(options, signal);
  yield* asCompleted(options.chunks, { width: options.parallel ?? PARALLEL_DEFAULT, ending: stopController }, (chunk) => saver.save(chunk));
}

/** The content of a chunk changed while it was being read. */
class ChunkChanged extends Error {}

class ChunkSaver {
  readonly #store: ObjectStore;
  readonly #source: SourceContext;
  readonly #rateLimiter: RateLimiter;

  constructor({ kuafu, cluster, store, bytesPerSecond, clock = systemClock }: SaveChunksOptions, signal: AbortSignal) {
    this.#store = store;
    this.#rateLimiter = new RateLimiter(bytesPerSecond ?? Number.POSITIVE_INFINITY);
    this.#source = {
      masters: connectMasters(kuafu, cluster),
      chunkServerAt: chunkServersAt(kuafu),
      clock,
      random: systemRandom,
      failures: new NodeFailures(),
      absent: new Set(),
      signal,
    };
  }

  async save(chunk: ChunkToSave): Promise<SavedOutcome> {
    this.#source.signal.throwIfAborted();
    try {
      if (chunk.kind === 'random') return await this.#saveRandom(chunk);
      return await this.#saveAppended(chunk);
    } catch (error) {
      // A cancelled call can fail with various errors, so check the signal first.
      this.#source.signal.throwIfAborted();
      // Errors that name the chunk mean that it cannot be read. All others end the run.
      if (!(error instanceof PanguError) || error.details.chunk !== chunk.chunk) throw error;
      return { outcome: 'failed', chunk: chunk.chunk, reason: messageOf(error) };
    }
  }

  /** Saves a chunk of an `append` or `log` file. */
  async #saveAppended({ chunk, kind, state, length: recordedLength, capacityBytes }: ChunkToSave): Promise<SavedOutcome> {
    const grows = kind === 'log' && state === 'open';
    let source = grows ? await ChunkSource.find(this.#source, chunk, kind) : undefined;
    const length = source ? Math.max(recordedLength, await endOf(source)) : recordedLength;
    const object = objectName({ chunk, length });
    const existing = await findChunkObject(this.#store, object, length);
    if (existing) return { outcome: 'there', stored: existing };
    source ??= await ChunkSource.find(this.#source, chunk, kind);
    const content = this.#pieces(length, (offset, bytes) => source.read(offset, bytes));
    const stored = await writeChunkObject(this.#store, object, { chunk, kind, length, capacityBytes }, content);
    return { outcome: 'copied', stored, settled: true };
  }

  async #saveRandom({ chunk, kind, length: lengthMax, capacityBytes }: ChunkToSave): Promise<SavedOutcome> {
    const source = await ChunkSource.find(this.#source, chunk, kind);
    for (let attempt = 1; ; attempt++) {
      const { body, attachment } = await source.callAnyReplica((server, target, options) => server.randomSums(target, options));
      const sums = decodeChecksums(attachment, blocksIn(capacityBytes));
      const length = Math.min(body.end, lengthMax);
      const digest = createHash('sha256').update(encodeChecksums(sums)).digest('hex').slice(0, 16);
      const isConsistent = attempt < READS_MAX;
      // If the blocks may be from different points in time, use a unique name that no later backup reuses.
      const object = objectName({ chunk, length }, isConsistent ? digest : newId());
      const existing = isConsistent ? await findChunkObject(this.#store, object, length) : undefined;
      if (existing) return { outcome: 'there', stored: existing };
      const content = this.#pieces(length, (offset, bytes) => readRandom(source, offset, bytes, isConsistent ? sums : undefined));
      const saved = { chunk, kind, length, capacityBytes };
      try {
        return { outcome: 'copied', stored: await writeChunkObject(this.#store, object, saved, content), settled: isConsistent };
      } catch (error) {
        if (!(error instanceof ChunkChanged)) throw error;
      }
    }
  }

  /** Splits the content into pieces and applies the rate limit. */
  async *#pieces(length: number, read: (offset: number, bytes: number) => Promise<Uint8Array>): AsyncGenerator<Uint8Array> {
    const { clock, signal } = this.#source;
    for (let offset = 0; offset < length; offset += TRANSFER_BYTES_MAX) {
      signal.throwIfAborted();
      const bytes = Math.min(TRANSFER_BYTES_MAX, length - offset);
      const waitMs = this.#rateLimiter.take(bytes, clock.monotonicMs());
      if (waitMs > 0) await clock.sleep(waitMs, signal);
      yield await read(offset, bytes);
    }
  }
}

/** The length of all complete, acknowledged records in a log's open chunk. */
async function endOf(source: ChunkSource): Promise<number> {
  if (source.length !== undefined) return source.length;
  // The log was removed, which sealed its last chunk.
  return (await source.callAnyReplica((server, target, options) => server.chunkState(target, options))).length;
}

/** Reads a range of a random-access chunk. Throws ChunkChanged if its blocks do not have the checksums `sums`. */
async function readRandom(source: ChunkSource, offset: number, length: number, sums: Uint32Array | undefined): Promise<Uint8Array> {
  const first = offset / RANDOM_BLOCK_BYTES;
  const wanted = sums?.subarray(first, first + blocksIn(length));
  if (wanted?.every((sum) => sum === 0)) return new Uint8Array(length);
  const whole = await source.callAnyReplica(async (server, target, options) => {
    const { body, attachment } = await server.randomRead({ ...target, offset, length: blocksIn(length) * RANDOM_BLOCK_BYTES }, options);
    if (crc(attachment) !== body.crc) throw new Error(`bytes of chunk ${target.chunk} from ${target.node} were damaged in transit`);
    return attachment;
  });
  const isAsWanted = (sum: number, i: number): boolean =>
    blockChecksum(whole.subarray(i * RANDOM_BLOCK_BYTES, (i + 1) * RANDOM_BLOCK_BYTES), crc) === sum;
  if (wanted && !wanted.every(isAsWanted)) throw new ChunkChanged(`a block at ${offset} changed while it was read`);
  return whole.subarray(0, length);
}
