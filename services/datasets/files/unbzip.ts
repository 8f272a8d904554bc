/**
 * Decompresses bzip2, one block at a time. The stream of the package unbzip2-stream decompresses all the blocks it is given at once, using eight or
 * more bytes of memory per output byte, so a few kilobytes of repetitive input could exhaust memory. A block holds 900 kB, or up to 46 MB if bytes
 * repeat.
 */
import { createRequire } from 'node:module';
import { allocate } from '../core/memory.ts';

/** A bit reader: returns the next `bits` bits; `null` skips to the next byte. */
interface Bits {
  (bits: number | null): number;
  bytesRead: number;
}

interface Bzip2 {
  /** Reads the header of a member (one of the concatenated streams in a file). @returns the block size, in units of 100 kB. */
  header(bits: Bits): number;
  /** Calls `put` for each byte. @returns the checksum of the blocks so far, or null at the end of the member. */
  decompress(bits: Bits, put: (byte: number) => void, buffer: Int32Array, bufferBytes: number, checksum: number): number | null;
}

const require = createRequire(import.meta.url);
const bzip2: Bzip2 = require('unbzip2-stream/lib/bzip2.js');
const readBits: (next: () => Uint8Array | undefined) => Bits = require('unbzip2-stream/lib/bit_iterator.js');

const PIECE_BYTES = 256 * 1024;
const HEADER_BYTES = 4;
/** Allowance for a block's Huffman tables. A block must be fully buffered before decoding, because the package can't wait for input. */
const TABLES_BYTES = 25_000;

export async function* unbzip(compressed: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  const waiting: Uint8Array[] = [];
  let receivedBytes = 0;
  let bits: Bits | undefined;
  const unreadBytes = (): number => receivedBytes - (bits?.bytesRead ?? 0);
  let member: { blockBytes: number; checksum: number } | undefined;

  const step = (): Uint8Array[] => {
    bits ??= readBits(() => waiting.shift());
    if (!member) {
      member = { blockBytes: 100_000 * bzip2.header(bits), checksum: 0 };
      return [];
    }
    const pieces = new OutputBuffers();
    const { blockBytes } = member;
    const checksum = bzip2.decompress(bits, (byte) => pieces.put(byte), new Int32Array(blockBytes), blockBytes, member.checksum);
    member = checksum === null ? undefined : { blockBytes, checksum };
    return pieces.end();
  };

  for await (const bytes of compressed) {
    if (bytes.length === 0) continue;
    waiting.push(bytes);
    receivedBytes += bytes.length;
    while (unreadBytes() >= (member ? member.blockBytes + TABLES_BYTES : HEADER_BYTES)) yield* step();
  }
  while (unreadBytes() > 0) yield* step();
  if (member) throw new Error('it ends too early');
}

class OutputBuffers {
  readonly #full: Uint8Array[] = [];
  #piece = allocate(PIECE_BYTES);
  #used = 0;

  put(byte: number): void {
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
