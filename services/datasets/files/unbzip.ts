/**
 * Decompresses bzip2, one block at a time, so that a few kilobytes of repetitive input can't exhaust memory. A block holds 900 kB, or up to 46 MB if
 * bytes repeat. The package decodes and verifies each block. It can't wait for input, so this file buffers a whole block for it.
 *
 * A file is a series of members. A member is a header, blocks, and a trailer. Blocks and trailers start at any bit, with a magic number and a checksum.
 */
import { createRequire } from 'node:module';
import { allocate } from '../core/memory.ts';

const bzip2: { decodeBlock(input: BlockInput, startBit: number, output: OutputBuffers): void } = createRequire(import.meta.url)(
  'seek-bzip',
);

const PIECE_BYTES = 256 * 1024;
const HEADER_BYTES = 4;
const BLOCK_MAGIC = 0x314159265359;
const TRAILER_MAGIC = 0x177245385090;
const MAGIC_BITS = 48;
const CHECKSUM_BITS = 32;
/** 900,000 symbols of at most 20 bits, and their Huffman tables. */
const BLOCK_BYTES_MAX = 2_300_000;

export async function* unbzip(compressed: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  const decoder = new Decoder();
  let waiting: Uint8Array[] = [];
  let waitingBytes = 0;
  for await (const bytes of compressed) {
    waiting.push(bytes);
    waitingBytes += bytes.length;
    if (waitingBytes < BLOCK_BYTES_MAX) continue;
    decoder.append(waiting);
    [waiting, waitingBytes] = [[], 0];
    while (decoder.unread.length >= BLOCK_BYTES_MAX) yield* decoder.step();
  }
  decoder.append(waiting);
  while (decoder.unread.length > 0 || decoder.member) yield* decoder.step();
}

class Decoder {
  unread: Buffer = Buffer.alloc(0);
  member: { header: Buffer; checksum: number } | undefined;
  /** The position in the first unread byte. */
  #bit = 0;

  append(pieces: readonly Uint8Array[]): void {
    this.unread = Buffer.concat([this.unread, ...pieces]);
  }

  /** Reads a header, a block or a trailer. */
  step(): Uint8Array[] {
    const { member } = this;
    if (!member) {
      const header = Buffer.from(this.unread.subarray(0, HEADER_BYTES));
      if (!/^BZh[1-9]$/.test(header.toString('latin1'))) throw new Error('a bzip2 header is missing');
      this.member = { header, checksum: 0 };
      this.#moveTo(8 * HEADER_BYTES);
      return [];
    }
    const checksum = this.#bitsAt(this.#bit + MAGIC_BITS, CHECKSUM_BITS);
    if (this.#bitsAt(this.#bit, MAGIC_BITS) === TRAILER_MAGIC) {
      if (checksum !== member.checksum) throw new Error('its checksum is wrong');
      this.member = undefined;
      this.#moveTo(8 * Math.ceil((this.#bit + MAGIC_BITS + CHECKSUM_BITS) / 8));
      return [];
    }
    const [input, output] = [new BlockInput(member.header, this.unread), new OutputBuffers()];
    bzip2.decodeBlock(input, this.#bit, output);
    member.checksum = (((member.checksum << 1) | (member.checksum >>> 31)) ^ checksum) >>> 0;
    this.#moveTo(this.#endOfBlock(input.offset));
    return output.end();
  }

  /** A block ends within its last byte, where the next magic number starts. */
  #endOfBlock(blockBytes: number): number {
    for (let bit = 8 * blockBytes - 7; bit <= 8 * blockBytes; bit++)
      if ([BLOCK_MAGIC, TRAILER_MAGIC].includes(this.#bitsAt(bit, MAGIC_BITS))) return bit;
    throw new Error('a bzip2 block is corrupt');
  }

  #bitsAt(start: number, count: number): number {
    let value = 0;
    for (let bit = start; bit < start + count; bit++) value = 2 * value + ((byteAt(this.unread, bit >> 3) >> (7 - (bit & 7))) & 1);
    return value;
  }

  #moveTo(bit: number): void {
    this.unread = this.unread.subarray(bit >> 3);
    this.#bit = bit & 7;
  }
}

function byteAt(bytes: Buffer, offset: number): number {
  if (offset >= bytes.length) throw new Error('it ends too early');
  return bytes[offset]!;
}

/** The package reads the member's header with `read`, and then seeks to the block. */
class BlockInput {
  offset = 0;
  readonly #header: Buffer;
  readonly #bytes: Buffer;

  constructor(header: Buffer, bytes: Buffer) {
    this.#header = header;
    this.#bytes = bytes;
  }

  read(target: Buffer): number {
    return this.#header.copy(target);
  }

  seek(offset: number): void {
    this.offset = offset;
  }

  readByte(): number {
    return byteAt(this.#bytes, this.offset++);
  }
}

class OutputBuffers {
  readonly #full: Uint8Array[] = [];
  #piece = allocate(PIECE_BYTES);
  #used = 0;

  writeByte(byte: number): void {
    if (this.#used === PIECE_BYTES) {
      this.#full.push(this.#piece);
      this.#piece = allocate(PIECE_BYTES);
      this.#used = 0;
    }
    this.#piece[this.#used++] = byte;
  }

  end(): Uint8Array[] {
    return this.#used === 0 ? this.#full : [...this.#full, this.#piece.subarray(0, this.#used)];
  }
}
