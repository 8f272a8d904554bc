import { LogDamage } from './damage.ts';
import type { FileSystem, OpenFile } from './file-system.ts';
import { writeAll } from './files.ts';
import { FILE_HEADER_BYTES, FRAME_HEADER_BYTES, fileHeader, frameOf, payloadAt, payloadBytesAt, saltOf } from './frame.ts';

/** Bytes per read. Small frames share a read, and the event loop is free between reads. */
const READ_BYTES = 256 * 1024;
/**
 * Sync the file each time this much was written. A single sync at the end would queue hundreds of megabytes before the log's own syncs on the
 * same disk, each of which would have to wait.
 */
const SYNC_BYTES = 4 * 1024 * 1024;

/**
 * Reads the frames (checksummed records, see frame.ts) of a Nuwa log segment or snapshot, and reads ahead while the caller processes one. Only for
 * files that are no longer written. The zeros with which segments are preallocated count as their end.
 */
export class FrameFileReader {
  readonly path: string;
  readonly fileBytes: number;
  readonly #file: OpenFile;
  readonly #salt: Buffer;
  /** Data that was read but not processed yet. */
  #buffered: Buffer = NOTHING;
  #readAhead: Promise<Buffer> | undefined;
  #readOffset = FILE_HEADER_BYTES;
  #offset = FILE_HEADER_BYTES;
  readonly #allowsTrailingZeros: boolean;

  /** Opens a file of the type `kind`, or throws LogDamage. */
  static async open(files: FileSystem, path: string, kind: string, { allowsTrailingZeros = false } = {}): Promise<FrameFileReader> {
    const file = await files.open(path, 'r');
    try {
      const header = Buffer.alloc(FILE_HEADER_BYTES);
      await readAll(file, header, 0);
      const salt = saltOf(header, kind);
      if (!salt) throw new LogDamage(path, 'its header is damaged');
      return new FrameFileReader(path, file, (await file.stat()).size, salt, allowsTrailingZeros);
    } catch (error) {
      await file.close();
      throw error;
    }
  }

  private constructor(path: string, file: OpenFile, fileBytes: number, salt: Buffer, allowsTrailingZeros: boolean) {
    this.path = path;
    this.#file = file;
    this.fileBytes = fileBytes;
    this.#salt = salt;
    this.#allowsTrailingZeros = allowsTrailingZeros;
  }

  get offset(): number {
    return this.#offset;
  }

  /** Returns the next frame's payload as a view of the read buffer, or undefined at end of file. Throws LogDamage if no frame is complete. */
  async next(): Promise<Buffer | undefined> {
    const left = this.fileBytes - this.#offset;
    if (left === 0) return undefined;
    await this.#fill(Math.min(left, FRAME_HEADER_BYTES));
    // Frames never start with a zero.
    if (this.#allowsTrailingZeros && this.#buffered[0] === 0) return await this.#skipZeros();
    if (left < FRAME_HEADER_BYTES) throw this.damage('it ends in the middle of a record');
    const payloadBytes = payloadBytesAt(this.#buffered, 0);
    if (payloadBytes === undefined) throw this.damage('it is damaged');
    const frameBytes = FRAME_HEADER_BYTES + payloadBytes;
    if (left < frameBytes) throw this.damage('it ends in the middle of a record');
    await this.#fill(frameBytes);
    const payload = payloadAt(this.#buffered, 0, this.#salt);
    if (!payload) throw this.damage('it is damaged');
    this.#buffered = this.#buffered.subarray(frameBytes);
    this.#offset += frameBytes;
    return payload;
  }

  /** An error with its position; by default, that of the next frame. */
  damage(what: string, offset = this.#offset): LogDamage {
    return new LogDamage(this.path, `${what} at byte ${offset}`);
  }

  async close(): Promise<void> {
    await this.#readAhead?.catch(() => {});
    await this.#file.close();
  }

  async #skipZeros(): Promise<undefined> {
    const from = this.#offset;
    while (this.#offset < this.fileBytes) {
      await this.#fill(1);
      if (!this.#buffered.every((byte) => byte === 0)) throw this.damage('it is damaged', from);
      this.#offset += this.#buffered.length;
      this.#buffered = NOTHING;
    }
  }

  async #fill(bytes: number): Promise<void> {
    while (this.#buffered.length < bytes) {
      const more = await (this.#readAhead ?? this.#read(bytes - this.#buffered.length));
      this.#readAhead = this.#readOffset < this.fileBytes ? this.#read(0) : undefined;
      this.#readAhead?.catch(() => {}); // the error shows when the data is needed
      this.#buffered = this.#buffered.length === 0 ? more : Buffer.concat([this.#buffered, more]);
    }
  }

  async #read(bytesMin: number): Promise<Buffer> {
    const part = Buffer.allocUnsafe(Math.min(Math.max(READ_BYTES, bytesMin), this.fileBytes - this.#readOffset));
    const from = this.#readOffset;
    this.#readOffset += part.length;
    if ((await readAll(this.#file, part, from)) < part.length)
      throw new LogDamage(this.path, `it was truncated below byte ${this.fileBytes}`);
    return part;
  }
}

/** Writes frames to a new file. `kind` is the file's type in its header; `salt` seeds the checksums. */
export class FrameFileWriter {
  readonly #file: OpenFile;
  readonly #salt: Uint8Array;
  #position = 0;
  #syncedPosition = 0;

  static async begin(file: OpenFile, kind: string, salt: Uint8Array): Promise<FrameFileWriter> {
    const writer = new FrameFileWriter(file, salt);
    await writer.#write(fileHeader(kind, salt));
    return writer;
  }

  private constructor(file: OpenFile, salt: Uint8Array) {
    this.#file = file;
    this.#salt = salt;
  }

  async write(payload: Uint8Array): Promise<void> {
    await this.#write(frameOf(payload, this.#salt));
    if (this.#position - this.#syncedPosition < SYNC_BYTES) return;
    await this.#file.datasync();
    this.#syncedPosition = this.#position;
  }

  async #write(bytes: Buffer): Promise<void> {
    this.#position = await writeAll(this.#file, bytes, this.#position);
  }
}

const NOTHING = Buffer.alloc(0);

/** Fills the buffer, or reads up to the end of the file. @returns the number of bytes read */
async function readAll(file: OpenFile, into: Buffer, position: number): Promise<number> {
  let done = 0;
  while (done < into.length) {
    const { bytesRead } = await file.read(into, done, into.length - done, position + done);
    if (bytesRead === 0) break;
    done += bytesRead;
  }
  return done;
}
