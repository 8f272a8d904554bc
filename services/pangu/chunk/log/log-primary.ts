import { FeitianError, messageOf } from '../../../base/errors.ts';
import type { ServiceClient } from '../../../kuafu/contract.ts';
import { ChunkError, type ChunkServerContract } from '../../chunk-contract.ts';
import { crcsOf } from '../../core/blocks.ts';
import { crc } from '../../crc.ts';
import { LOG_CALL_BYTES_MAX } from '../../log-contract.ts';
import type { LogChunk } from './log-chunk.ts';

/** A replica that does not answer for this long has failed. All writers of the log wait for it meanwhile. */
const BATCH_TIMEOUT_MS = 3_000;

/** Delay before reporting a new acknowledged length to a master, which uses it to detect replicas on disks that were rolled back. */
const REPORT_MS = 500;

interface Call {
  readonly writer: string;
  readonly sequence: number;
  readonly bytes: Uint8Array;
  readonly resolve: (offset: number) => void;
  readonly reject: (error: unknown) => void;
}

/**
 * The primary replica of a log file's open chunk. It orders the records of all writers. Records that arrive during a write form the next batch, so
 * one sync serves them all. A batch is acknowledged when all replicas have it on disk. If a replica fails, the chunk takes no more records.
 */
export class LogPrimary {
  readonly #chunk: LogChunk;
  readonly #secondaries: { node: string; server: ServiceClient<ChunkServerContract> }[];
  readonly #confirm: (length: number) => Promise<boolean>;
  readonly #lengthMax: number;
  /** The last call of each writer, completed or running. */
  readonly #last = new Map<string, { sequence: number; done: Promise<number> }>();
  #waiting: Call[] = [];
  #working = false;
  #acknowledgedLength = 0;
  #endError: ChunkError | undefined;
  #reportTimer: NodeJS.Timeout | undefined;

  /** `confirm`: asks a master whether the log may continue in this chunk, and reports its length. `lengthMax`: the limit set by a quota. */
  constructor(
    chunk: LogChunk,
    others: { node: string; server: ServiceClient<ChunkServerContract> }[],
    confirm: (length: number) => Promise<boolean>,
    lengthMax = chunk.file.capacityBytes,
  ) {
    this.#chunk = chunk;
    this.#secondaries = others;
    this.#confirm = confirm;
    this.#lengthMax = Math.min(lengthMax, chunk.file.capacityBytes);
  }

  get acknowledgedLength(): number {
    return this.#acknowledgedLength;
  }

  /** Appends one writer's records, and resolves to their offset in the chunk. A repeated `sequence` gets the first call's result. */
  append(writer: string, sequence: number, bytes: Uint8Array): Promise<number> {
    const last = this.#last.get(writer);
    if (last?.sequence === sequence) return last.done;
    if (last && last.sequence > sequence)
      return Promise.reject(new ChunkError('BadRange', `call ${sequence} of ${writer} arrived after call ${last.sequence}`));
    if (this.#endError) return Promise.reject(this.#endError);
    const done = new Promise<number>((resolve, reject) => this.#waiting.push({ writer, sequence, bytes, resolve, reject }));
    this.#last.set(writer, { sequence, done });
    if (!this.#working) void this.#work();
    return done;
  }

  async #work(): Promise<void> {
    this.#working = true;
    while (this.#waiting.length > 0 && !this.#endError) {
      const batch = this.#nextBatch();
      if (batch.length === 0) {
        this.#end(new ChunkError('Sealed', `chunk ${this.#chunk.file.chunk} is full`, { details: { length: this.#chunk.length } }));
        break;
      }
      try {
        await this.#write(batch);
      } catch (error) {
        const ended = error instanceof ChunkError ? error : new ChunkError('DiskFailed', messageOf(error), { cause: error });
        for (const { reject } of batch) reject(ended);
        this.#end(ended);
      }
    }
    this.#working = false;
  }

  /** Takes as many calls as fit, in order of arrival. */
  #nextBatch(): Call[] {
    const freeBytes = Math.min(this.#lengthMax - this.#chunk.length, LOG_CALL_BYTES_MAX);
    let bytes = 0;
    let count = 0;
    for (const call of this.#waiting) {
      if (bytes + call.bytes.length > freeBytes) break;
      bytes += call.bytes.length;
      count++;
    }
    return this.#waiting.splice(0, count);
  }

  async #write(batch: readonly Call[]): Promise<void> {
    const { file, length: offset } = this.#chunk;
    const bytes = batch.length === 1 ? batch[0]!.bytes : Buffer.concat(batch.map((call) => call.bytes));
    const calls = batch.map(({ writer, sequence, bytes }) => ({ writer, sequence, length: bytes.length }));
    const crcs = crcsOf(bytes, offset, crc);
    const { chunk, capacityBytes } = file;
    const origin = offset === 0 ? file.origin : undefined;
    await Promise.all([
      ...this.#secondaries.map(({ node, server }) =>
        server
          .appendBatch({ node, chunk, capacityBytes, offset, crcs, calls, origin }, { attachment: bytes, timeoutMs: BATCH_TIMEOUT_MS })
          .catch((error: unknown) => {
            const cause = error instanceof FeitianError ? error.code : 'Internal';
            throw new ChunkError('ChainBroken', `${node}: ${messageOf(error)}`, { cause: error, details: { node, cause } });
          }),
      ),
      this.#chunk.append(offset, bytes, calls, crcs),
    ]);
    // A master may have sealed the chunk as empty before this first batch. So acknowledge only after it confirms that the chunk is still open.
    if (offset === 0 && !(await this.#confirm(bytes.length).catch(() => false)))
      throw new ChunkError('Sealed', `the log does not continue in chunk ${chunk}`);
    let at = offset;
    for (const call of batch) {
      call.resolve(at);
      at += call.bytes.length;
    }
    this.#acknowledgedLength = at;
    if (offset > 0) this.#reportSoon();
  }

  #reportSoon(): void {
    this.#reportTimer ??= setTimeout(async () => {
      const length = this.#acknowledgedLength;
      // A failed report is not retried: the next batch sends another, and the length can still be read from the replicas.
      await this.#confirm(length).catch(() => {});
      this.#reportTimer = undefined;
      if (this.#acknowledgedLength > length) this.#reportSoon();
    }, REPORT_MS).unref();
  }

  #end(error: ChunkError): void {
    this.#endError = error;
    for (const { reject } of this.#waiting) reject(error);
    this.#waiting = [];
  }
}
