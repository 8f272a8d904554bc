import { isOneByte, type PackedBytes } from '../tree/bytes.ts';

/**
 * Writes small fields into a growing buffer. Integers are varints (seven bits per byte, lowest first). Text is written as UTF-16 units, with one byte
 * each if they all fit. So any text can be restored exactly, even invalid Unicode, which UTF-8 cannot represent.
 */
export class BytesWriter {
  #bytes = Buffer.alloc(INITIAL_BYTES);
  #offset = 0;

  /** Starts again, discarding what a failed write may have left. */
  begin(): void {
    this.#offset = 0;
  }

  byte(value: number): void {
    if (this.#offset === this.#bytes.length) this.#grow(1);
    this.#bytes[this.#offset++] = value;
  }

  /** Writes an integer from 0 to 2^53 - 1. */
  uint(value: number): void {
    if (this.#bytes.length - this.#offset < UINT_BYTES_MAX) this.#grow(UINT_BYTES_MAX);
    const bytes = this.#bytes;
    let at = this.#offset;
    let rest = value;
    // Bit operations work on 32 bits only.
    for (; rest > 0x7fff_ffff; rest = Math.floor(rest / 128)) bytes[at++] = (rest % 128) | 128;
    for (; rest > 127; rest >>>= 7) bytes[at++] = (rest & 127) | 128;
    bytes[at++] = rest;
    this.#offset = at;
  }

  /** A signed integer: a byte for the sign, then the absolute value. */
  int(value: number): void {
    this.byte(value < 0 ? 1 : 0);
    this.uint(Math.abs(value));
  }

  text(value: string): void {
    const { length } = value;
    if (this.#bytes.length - this.#offset < UINT_BYTES_MAX + 2 * length) this.#grow(UINT_BYTES_MAX + 2 * length);
    const narrow = isOneByte(value);
    this.uint(length * 2 + (narrow ? 0 : 1));
    const bytes = this.#bytes;
    if (!narrow) this.#offset += bytes.write(value, this.#offset, 'utf16le');
    else if (length > LOOP_LENGTH_MAX) this.#offset += bytes.write(value, this.#offset, 'latin1');
    else for (let i = 0; i < length; i++) bytes[this.#offset++] = value.charCodeAt(i);
  }

  texts(values: readonly string[]): void {
    this.uint(values.length);
    for (const value of values) this.text(value);
  }

  bytes(value: Uint8Array): void {
    this.uint(value.length);
    if (this.#bytes.length - this.#offset < value.length) this.#grow(value.length);
    this.#bytes.set(value, this.#offset);
    this.#offset += value.length;
  }

  /** Writes a value of Nuwa's tree, which may be stored as a latin1 string, in the same format as `bytes`. */
  packed(value: PackedBytes): void {
    if (typeof value !== 'string') {
      this.bytes(value);
      return;
    }
    this.uint(value.length);
    if (this.#bytes.length - this.#offset < value.length) this.#grow(value.length);
    this.#offset += this.#bytes.write(value, this.#offset, 'latin1');
  }

  get size(): number {
    return this.#offset;
  }

  /** Four bytes, big-endian. */
  uint32(value: number): void {
    if (this.#bytes.length - this.#offset < 4) this.#grow(4);
    this.#offset = this.#bytes.writeUInt32BE(value, this.#offset);
  }

  written(): Buffer {
    return this.#bytes.subarray(0, this.#offset);
  }

  /** Returns a copy of what was written, and starts again. */
  take(): Uint8Array {
    const taken = new Uint8Array(this.#offset);
    taken.set(this.#bytes.subarray(0, this.#offset));
    this.#offset = 0;
    if (this.#bytes.length > KEPT_BYTES_MAX) this.#bytes = Buffer.alloc(INITIAL_BYTES);
    return taken;
  }

  #grow(by: number): void {
    const grown = Buffer.alloc(Math.max(this.#bytes.length * 2, this.#offset + by));
    this.#bytes.copy(grown, 0, 0, this.#offset);
    this.#bytes = grown;
  }
}

const INITIAL_BYTES = 64 * 1024;
/** Release the buffer if a rare large batch made it larger than this. */
const KEPT_BYTES_MAX = 4 * 1024 * 1024;
const UINT_BYTES_MAX = 8;
/** Up to this length, a loop is faster than the built-in C++ function. */
const LOOP_LENGTH_MAX = 40;
