import { ChunkError } from '../../chunk-contract.ts';
import { crcsOf } from '../../core/blocks.ts';
import { encodeFrame, type LogCall } from '../../core/log-frame.ts';
import { crc } from '../../crc.ts';
import type { ChunkFile } from '../chunk-file.ts';

/**
 * A log's chunk that is open on this server, as primary or as secondary. It can only grow in the process that created it. After a restart it is
 * unknown which of the last records were acknowledged, so the chunk is sealed, and writers continue in a new one.
 */
export class LogChunk {
  readonly file: ChunkFile;
  #marks = new Map<string, { sequence: number; offset: number }>();
  #settledLength = 0;

  /** Errors: Sealed (the chunk was written before this server was restarted). */
  constructor(file: ChunkFile) {
    if (file.length > 0 || file.sealed)
      throw new ChunkError('Sealed', `chunk ${file.chunk} of a log takes no more records on this server`, {
        details: { length: file.length },
      });
    this.file = file;
  }

  get length(): number {
    return this.file.length;
  }

  /**
   * The sequence number and offset of each writer's last started append call, from which a writer whose reply was lost learns whether its records are
   * in the log. Only the chunk's last call can have been refused.
   */
  get marks(): ReadonlyMap<string, { sequence: number; offset: number }> {
    return this.#marks;
  }

  /** All records before this offset were acknowledged: the primary starts a batch only when the previous one is on all disks. */
  get settledLength(): number {
    return this.#settledLength;
  }

  /** Writes one batch of records and its frame (the index entry that lists its calls) at the same time. Resolves after one sync of both. */
  async append(offset: number, bytes: Uint8Array, calls: readonly LogCall[], crcs?: readonly number[]): Promise<void> {
    const { file } = this;
    this.#settledLength = offset;
    // Set the marks before writing, so that a seal at any time finds either both the bytes and their marks, or neither.
    let at = offset;
    for (const { writer, sequence, length } of calls) {
      this.#marks.set(writer, { sequence, offset: at });
      at += length;
    }
    const frame = encodeFrame({ offset, length: bytes.length, dataCrc: crc(bytes), calls }, crc);
    // The first append writes the file's header and syncs its directory. The length is not recorded again until the chunk is sealed.
    const first = offset === 0;
    if (first) await file.log.add(frame);
    const written = file.append(offset, bytes, crcs ?? crcsOf(bytes, offset, crc), first ? 'sync' : 'none', true);
    await (first ? written : Promise.all([written, file.log.add(frame)]));
    if (!first) await this.#sync();
  }

  async #sync(): Promise<void> {
    try {
      await this.file.log.sync();
    } catch (error) {
      this.file.markLost(error as ChunkError);
      throw error;
    }
  }
}
