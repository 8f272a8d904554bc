import { type PackedBytes, packByteRange } from '../tree/bytes.ts';

/**
 * Decodes the varints, texts and byte strings of log entries and snapshots, as BytesWriter wrote them. Throws if the data ends too early.
 * Bytes that no checksum covers may still decode to nonsense.
 */
export class BytesReader {
  readonly #bytes: Buffer;
  #at = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  }

  byte(): number {
    if (this.#at >= this.#bytes.length) throw new Error(TOO_SHORT);
    return this.#bytes[this.#at++]!;
  }

  /** Reads the number of following items, each of which has at least one byte. */
  count(): number {
    const count = this.uint();
    if (count > this.#bytes.length - this.#at) throw new Error(TOO_SHORT);
    return count;
  }

  uint(): number {
    const bytes = this.#bytes;
    let byte = bytes[this.#at++]!;
    let value = byte & 127;
    // Bit operations work on 32 bits, which is enough for the first four groups of 7 bits.
    for (let shift = 7; byte > 127 && shift < 28; shift += 7) {
      byte = bytes[this.#at++]!;
      value |= (byte & 127) << shift;
    }
    for (let factor = 2 ** 28; byte > 127; factor *= 128) {
      byte = bytes[this.#at++]!;
      value += (byte & 127) * factor;
    }
    if (this.#at > bytes.length) throw new Error(TOO_SHORT);
    return value;
  }

  int(): number {
    const negative = this.byte() === 1;
    const value = this.uint();
    return negative ? -value : value;
  }

  text(): string {
    const head = this.uint();
    const length = Math.floor(head / 2);
    const from = this.#at;
    this.#skip(head % 2 ? length * 2 : length);
    return this.#bytes.toString(head % 2 ? 'utf16le' : 'latin1', from, this.#at);
  }

  texts(): string[] {
    const texts = new Array<string>(this.count());
    for (let i = 0; i < texts.length; i++) texts[i] = this.text();
    return texts;
  }

  /** Returns a view, not a copy, so keeping it keeps the whole buffer in memory. */
  bytes(): Uint8Array {
    const length = this.uint();
    const from = this.#at;
    this.#skip(length);
    return this.#bytes.subarray(from, this.#at);
  }

  /** Like `bytes`, but returns a copy in the compact form in which Nuwa's tree stores values. */
  packed(): PackedBytes {
    const length = this.uint();
    const from = this.#at;
    this.#skip(length);
    return packByteRange(this.#bytes, from, this.#at);
  }

  get atEnd(): boolean {
    return this.#at === this.#bytes.length;
  }

  #skip(bytes: number): void {
    this.#at += bytes;
    if (this.#at > this.#bytes.length) throw new Error(TOO_SHORT);
  }
}

const TOO_SHORT = 'the data ends too early';
