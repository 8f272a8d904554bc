import { updateBlockCrcs } from '../../core/blocks.ts';
import { decodeFrames, type LogFrame } from '../../core/log-frame.ts';
import { crc } from '../../crc.ts';
import type { DiskCalls } from '../disk.ts';

/** The region after a chunk file's data, which only logs use. Each batch of records has a frame here, with its checksum and its append calls. */
export class LogRegion {
  readonly #disk: DiskCalls;
  readonly #fd: number;
  readonly #offset: number;
  #end = 0;
  /** Whether the last read found more data after the valid frames. */
  #hasTrailingBytes = false;

  constructor(disk: DiskCalls, fd: number, offset: number) {
    this.#disk = disk;
    this.#fd = fd;
    this.#offset = offset;
  }

  async exists(): Promise<boolean> {
    return (await this.#disk.fileBytes(this.#fd)) > this.#offset;
  }

  async read(): Promise<LogFrame[]> {
    const bytes = Buffer.alloc(Math.max(0, (await this.#disk.fileBytes(this.#fd)) - this.#offset));
    await this.#disk.pread(this.#fd, bytes, this.#offset);
    const { frames, bytes: end } = decodeFrames(bytes, crc);
    this.#end = end;
    this.#hasTrailingBytes = bytes.length > end;
    return frames;
  }

  /** Verifies the data against the frames up to the first mismatch, and fills `table` with block checksums. `wasCut`: invalid data was left out. */
  async verify(dataOffset: number, table: Uint32Array): Promise<{ length: number; tailCrc: number; wasCut: boolean }> {
    let tailCrc = 0;
    let length = 0;
    for (const frame of await this.read()) {
      const bytes = Buffer.allocUnsafe(frame.length);
      const read = await this.#disk.pread(this.#fd, bytes, dataOffset + frame.offset);
      if (read < frame.length || crc(bytes) !== frame.dataCrc) return { length, tailCrc, wasCut: true };
      tailCrc = updateBlockCrcs(table, frame.offset, bytes, tailCrc, crc);
      length += frame.length;
    }
    return { length, tailCrc, wasCut: this.#hasTrailingBytes };
  }

  /** Whether the frames that were just read describe, or may describe, more than `length` bytes of data. */
  extendsBeyond(frames: readonly LogFrame[], length: number): boolean {
    const last = frames.at(-1);
    return this.#hasTrailingBytes || (last !== undefined && last.offset + last.length > length);
  }

  async add(frame: Uint8Array): Promise<void> {
    const at = this.#offset + this.#end;
    this.#end += frame.length;
    await this.#disk.pwrite(this.#fd, [frame], at);
  }

  /** Syncs the log region, and with it the chunk's data, because it is the same file. */
  sync(): Promise<void> {
    return this.#disk.fdatasync(this.#fd);
  }

  /** Removes the frames when they are no longer needed. */
  async drop(fileLength: number): Promise<void> {
    this.#end = 0;
    if (await this.exists()) await this.#disk.ftruncate(this.#fd, fileLength);
  }
}
