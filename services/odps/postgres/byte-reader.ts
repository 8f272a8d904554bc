import { PostgresError } from './postgres-error.ts';

/** Reads the Postgres protocol's big-endian numbers and strings. Rejects a message that is too short. */
export class ByteReader {
  readonly #bytes: Buffer;
  #at = 0;

  constructor(bytes: Buffer) {
    this.#bytes = bytes;
  }

  get remaining(): number {
    return this.#bytes.length - this.#at;
  }

  uint8(): number {
    return this.#bytes.readUInt8(this.#take(1));
  }

  int16(): number {
    return this.#bytes.readInt16BE(this.#take(2));
  }

  uint16(): number {
    return this.#bytes.readUInt16BE(this.#take(2));
  }

  int32(): number {
    return this.#bytes.readInt32BE(this.#take(4));
  }

  uint32(): number {
    return this.#bytes.readUInt32BE(this.#take(4));
  }

  int64(): bigint {
    return this.#bytes.readBigInt64BE(this.#take(8));
  }

  float(): number {
    return this.#bytes.readFloatBE(this.#take(4));
  }

  double(): number {
    return this.#bytes.readDoubleBE(this.#take(8));
  }

  bytes(length: number): Buffer {
    const at = this.#take(length);
    return this.#bytes.subarray(at, at + length);
  }

  cString(): string {
    const end = this.#bytes.indexOf(0, this.#at);
    if (end < 0) throw new PostgresError('protocolViolation', 'a text in the message has no end');
    const text = this.#bytes.toString('utf8', this.#at, end);
    this.#at = end + 1;
    return text;
  }

  list<T>(read: () => T): T[] {
    return Array.from({ length: this.uint16() }, read);
  }

  #take(length: number): number {
    const at = this.#at;
    if (length < 0 || length > this.remaining) throw new PostgresError('protocolViolation', 'the message is shorter than it says');
    this.#at = at + length;
    return at;
  }
}
