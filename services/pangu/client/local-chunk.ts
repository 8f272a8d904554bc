import { constants } from 'node:fs';
import { recycleAttachment, takeAttachmentBuffer } from '../../kuafu/client.ts';
import { closeFile, openFile, pread } from '../chunk/disk.ts';
import { ChunkError } from '../chunk-contract.ts';
import { BLOCK_BYTES } from '../contract.ts';
import { findBadBlock } from '../core/blocks.ts';
import { decodeIdent, fullBlocks, readableRecords, TABLE_OFFSET } from '../core/chunk-format.ts';
import { crc } from '../crc.ts';

/**
 * A sealed chunk that a client on the same node as the chunk server reads directly from its file, verifying the chunk's id and the checksums. This is
 * safe because sealed chunks are immutable, and an open descriptor stays readable when the chunk is deleted or moved to another disk.
 */
export class LocalChunk {
  readonly #chunk: string;
  readonly #fd: number;
  readonly #dataOffset: number;
  readonly #length: number;
  readonly #blockCrcs: Uint32Array;
  readonly #tailCrc: number;
  #runningReads = 0;
  #closed = false;

  private constructor(chunk: string, fd: number, dataOffset: number, length: number, table: Uint32Array, tailCrc: number) {
    this.#chunk = chunk;
    this.#fd = fd;
    this.#dataOffset = dataOffset;
    this.#length = length;
    this.#blockCrcs = table;
    this.#tailCrc = tailCrc;
  }

  /** Fails if the file is not readable, is another chunk, or is not sealed. */
  static async open(path: string, chunk: string, dataOffset: number): Promise<LocalChunk> {
    const fd = await openFile(path, constants.O_RDONLY);
    try {
      const header = Buffer.allocUnsafeSlow(dataOffset);
      const read = await pread(fd, header, 0);
      const ident = read === dataOffset ? decodeIdent(header, crc) : undefined;
      const records = ident?.chunk === chunk ? readableRecords(header, ident.capacityBytes, crc) : [];
      const [newest] = records;
      // The header has two state records. If one still says "open", the seal may be incomplete, and the server must check the chunk first.
      if (!newest || records.some((record) => !record.sealed))
        throw new ChunkError('BadChecksum', `${path} is not the sealed chunk ${chunk}`);
      const table = new Uint32Array(fullBlocks(newest.length));
      for (let block = 0; block < table.length; block++) table[block] = header.readUInt32LE(TABLE_OFFSET + block * 4);
      return new LocalChunk(chunk, fd, dataOffset, newest.length, table, newest.tailCrc);
    } catch (error) {
      closeFile(fd);
      throw error;
    }
  }

  /** Errors: BadRange, BadChecksum, DiskFailed. */
  async read(offset: number, length: number): Promise<Buffer> {
    if (this.#closed || offset + length > this.#length) throw new ChunkError('BadRange', `chunk ${this.#chunk} ends at ${this.#length}`);
    const from = offset - (offset % BLOCK_BYTES);
    const to = Math.min(Math.ceil((offset + length) / BLOCK_BYTES) * BLOCK_BYTES, this.#length);
    const bytes = takeAttachmentBuffer(to - from);
    this.#runningReads++;
    let read: number;
    try {
      read = await pread(this.#fd, bytes, this.#dataOffset + from);
    } finally {
      this.#runningReads--;
      if (this.#closed && this.#runningReads === 0) closeFile(this.#fd);
    }
    const badAt = findBadBlock(
      bytes,
      read,
      from,
      (block) => (block === this.#blockCrcs.length ? this.#tailCrc : this.#blockCrcs[block]),
      crc,
    );
    if (badAt !== undefined) throw new ChunkError('BadChecksum', `chunk ${this.#chunk} is damaged on disk`, { details: { offset: badAt } });
    if (length === bytes.length) return bytes;
    const piece = Buffer.from(bytes.subarray(offset - from, offset - from + length));
    recycleAttachment(bytes);
    return piece;
  }

  /** Closes the file now, or when the last running read ends. */
  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    if (this.#runningReads === 0) closeFile(this.#fd);
  }
}
