import { FeitianError, hasCode, messageOf } from '../../base/errors.ts';
import { newId } from '../../base/ids.ts';
import type { ChunkError } from '../chunk-contract.ts';
import { CHUNK_BYTES_DEFAULT, PanguError, type PanguLog, type WriteOptions } from '../contract.ts';
import { crc } from '../crc.ts';
import { LOG_CALL_BYTES_MAX, type LogLocation } from '../log-contract.ts';
import type { Replica } from '../master-contract.ts';
import { checkNewFile } from './check-options.ts';
import type { ClientContext } from './context.ts';

/** Longer than the primary replica waits for the other replicas. */
const APPEND_TIMEOUT_MS = 8_000;
/** How long an append is retried while servers are down. A restart of all servers takes some seconds. */
const RETRY_TIMEOUT_MS = 60_000;
const PAUSE_MS = 250;

interface PendingRecord {
  readonly record: Uint8Array;
  readonly resolve: (location: { offset: number }) => void;
  readonly reject: (error: unknown) => void;
}

/**
 * One of the writers of a log file. It numbers its calls to the chunk's primary replica and sends one at a time; records that arrive meanwhile are
 * batched into the next call. A call that fails or loses its reply may still have appended its records. So the writer then asks a master for the next
 * chunk. The reply's `mark` has the number and offset of this writer's last executed call, and the records are resent only if that is an earlier call
 * (master/logs/log-locations.ts).
 */
export class LogWriter implements PanguLog {
  readonly path: string;
  readonly #context: ClientContext;
  readonly #writer = newId('log');
  #location: LogLocation;
  /** The last chunk that took records of this writer. */
  #lastUsedChunk: string | undefined;
  #sequence = 0;
  #waiting: PendingRecord[] = [];
  #working: Promise<void> | undefined;
  #closed = false;

  private constructor(context: ClientContext, path: string, location: LogLocation) {
    this.#context = context;
    this.path = path;
    this.#location = location;
  }

  static async open(context: ClientContext, path: string, options: WriteOptions = {}): Promise<LogWriter> {
    const location = await context.masters.openLog({ file: newId('f'), path, ...checkNewFile(options) });
    return new LogWriter(context, path, location);
  }

  append(record: Uint8Array | string): Promise<{ offset: number }> {
    const bytes = Buffer.from(record); // copied, because the caller may reuse its buffer
    const { chunkBytes = CHUNK_BYTES_DEFAULT } = this.#location;
    return new Promise((resolve, reject) => {
      if (this.#closed) return reject(new PanguError('EBADF', `${this.path} is closed`));
      const bytesMax = Math.min(LOG_CALL_BYTES_MAX, chunkBytes);
      if (bytes.length === 0 || bytes.length > bytesMax)
        return reject(new PanguError('EINVAL', `a record must have 1 to ${bytesMax} bytes, not ${bytes.length}`));
      this.#waiting.push({ record: bytes, resolve, reject });
      this.#working ??= this.#work();
    });
  }

  async close(): Promise<void> {
    this.#closed = true;
    await this.#working;
  }

  async #work(): Promise<void> {
    while (this.#waiting.length > 0) {
      await this.#appendBatch(this.#takeBatch());
    }
    // Clear this in the same tick in which the queue was found empty, so that the next record starts a new loop.
    this.#working = undefined;
  }

  /** Appends a batch. If it exceeds a quota, appends the first records that fit. @returns the error for the records that were refused */
  async #appendBatch(batch: readonly PendingRecord[]): Promise<unknown> {
    try {
      const bytes = batch.length === 1 ? batch[0]!.record : Buffer.concat(batch.map(({ record }) => record));
      let offset = await this.#appendWithRetry(++this.#sequence, bytes);
      for (const { record, resolve } of batch) {
        resolve({ offset });
        offset += record.length;
      }
      return undefined;
    } catch (error) {
      const half = batch.length >> 1;
      if (half === 0 || !hasCode(error, 'EDQUOT')) {
        for (const { reject } of batch) reject(error);
        return error;
      }
      const refused = await this.#appendBatch(batch.slice(0, half));
      if (refused === undefined) return this.#appendBatch(batch.slice(half));
      for (const { reject } of batch.slice(half)) reject(refused);
      return refused;
    }
  }

  #takeBatch(): PendingRecord[] {
    const bytesMax = Math.min(LOG_CALL_BYTES_MAX, this.#location.chunkBytes);
    let bytes = 0;
    let count = 0;
    for (const { record } of this.#waiting) {
      if (bytes + record.length > bytesMax) break;
      bytes += record.length;
      count++;
    }
    return this.#waiting.splice(0, count);
  }

  /** @returns the offset of the bytes in the file. Errors: ENOENT, ENOSPC, EDQUOT; EIO (the records may or may not be in the log). */
  async #appendWithRetry(sequence: number, bytes: Uint8Array): Promise<number> {
    const { clock } = this.#context;
    const giveUpAtMs = clock.monotonicMs() + RETRY_TIMEOUT_MS;
    const excluded = new Set<string>();
    for (;;) {
      const outcome = await this.#send(sequence, bytes);
      if (typeof outcome === 'number') return outcome;
      for (const node of outcome.culprits) excluded.add(node);
      const { mark } = await this.#nextChunk([...excluded], bytes.length, giveUpAtMs).catch((error) => {
        if (hasCode(error, 'EDQUOT') && markIn(error)?.sequence === sequence) return { mark: markIn(error) };
        throw error;
      });
      if (mark?.sequence === sequence) return mark.offset;
      if (clock.monotonicMs() >= giveUpAtMs)
        throw new PanguError('EIO', `${this.path}: cannot append a record: ${messageOf(outcome.error)}`, {
          cause: outcome.error,
          details: { chunk: this.#location.chunk, file: this.#location.file },
        });
    }
  }

  async #send(sequence: number, bytes: Uint8Array): Promise<number | { culprits: string[]; error: unknown }> {
    const { chunk, chunkBytes, primary, replicas, ticket, lengthMax, offset: base } = this.#location;
    const absent = replicas.filter(({ address }) => address === undefined).map(({ node }) => node);
    if (absent.length > 0) return { culprits: absent, error: new Error(`servers of the chunk are down: ${absent.join()}`) };
    const present = replicas as Required<Replica>[];
    const first = present.find(({ node }) => node === primary);
    // The primary's replica was moved away because the server is being drained.
    if (!first) return { culprits: [], error: new Error(`${primary} does not have the chunk any more`) };
    const others = present.filter((replica) => replica !== first);
    const origin = chunk === this.#lastUsedChunk ? undefined : this.#originOfChunk();
    try {
      const writer = this.#writer;
      const { offset } = await this.#context
        .chunkServerAt(first.address)
        .appendRecords(
          { node: primary, chunk, capacityBytes: chunkBytes, writer, sequence, crc: crc(bytes), others, lengthMax, ticket, origin },
          { attachment: bytes, timeoutMs: APPEND_TIMEOUT_MS },
        );
      this.#lastUsedChunk = chunk;
      return base + offset;
    } catch (error) {
      const { log, failures, clock } = this.#context;
      const culprits = culpritsOf(error, primary);
      for (const node of culprits) failures.note(node, clock.monotonicMs());
      log.info({ path: this.path, chunk, culprits, error: messageOf(error) }, 'log.chunk.broken');
      return { culprits, error };
    }
  }

  /** Chunk servers learn a chunk's file from its first writer. No writer knows whether it is first, so each sends this once per chunk. */
  #originOfChunk() {
    const { file, index, offset } = this.#location;
    return { file, kind: 'log' as const, path: this.path, index, offset, madeAtMs: this.#context.clock.nowMs() };
  }

  /** Moves on to the next chunk. Waits while no server of the current chunk answers, because it may hold acknowledged records. */
  async #nextChunk(exclude: string[], bytes: number, giveUpAtMs: number): Promise<LogLocation> {
    const { masters, clock } = this.#context;
    for (;;) {
      try {
        const { file, chunk } = this.#location;
        this.#location = await masters.continueLog({ file, chunk, writer: this.#writer, exclude, bytes });
        return this.#location;
      } catch (error) {
        if (!hasCode(error, 'EIO', 'Unavailable', 'DeadlineExceeded') || clock.monotonicMs() >= giveUpAtMs) throw error;
        await clock.sleep(PAUSE_MS);
      }
    }
  }
}

function markIn(error: unknown): LogLocation['mark'] {
  return error instanceof FeitianError ? (error.details.mark as LogLocation['mark']) : undefined;
}

/** The nodes to exclude from the next chunk after a failed append. None is at fault if the chunk is full or its server was restarted. */
function culpritsOf(error: unknown, primary: string): string[] {
  if (!(error instanceof FeitianError)) return [primary];
  if (error.code === 'ChainBroken') return BLAMELESS_CODES.includes(String(error.details.cause)) ? [] : [String(error.details.node)];
  return BLAMELESS_CODES.includes(error.code) ? [] : [primary];
}

const BLAMELESS_CODES = ['Sealed', 'NoTicket', 'BadRange', 'NoChunk'] satisfies (typeof ChunkError.codes)[number][] as string[];
