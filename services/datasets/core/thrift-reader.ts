/** A minimal reader for Thrift's compact protocol. Values that the caller does not read are skipped, so unknown fields are allowed. */
const TRUE = 1;
const FALSE = 2;
const BYTE = 3;
const I16 = 4;
const I32 = 5;
const I64 = 6;
const DOUBLE = 7;
const BINARY = 8;
const LIST = 9;
const SET = 10;
const MAP = 11;
const STRUCT = 12;
/** Nesting limit, higher than any valid file needs. Corrupt bytes can look like a structure of any depth. */
const DEPTH_MAX = 64;

/** A byte range `[start, end)` in the encoded structure. */
export interface Span {
  start: number;
  end: number;
}

/** All methods throw a RangeError if the bytes are malformed. */
export class ThriftReader {
  readonly #bytes: Buffer;
  at: number;

  constructor(bytes: Buffer, at = 0) {
    this.#bytes = bytes;
    this.at = at;
  }

  /** Iterates over the fields of the struct at the current offset. A value that the caller does not read is skipped. */
  *fields(): Generator<{ id: number; start: number; isTrue: boolean }> {
    for (let id = 0; ; ) {
      const head = this.#byte();
      if (head === 0) return;
      id = head >> 4 === 0 ? this.number() : id + (head >> 4);
      const start = this.at;
      yield { id, start, isTrue: (head & 0x0f) === TRUE };
      if (this.at === start) this.#skip(head & 0x0f, 0);
    }
  }

  /** Reads a zigzag varint. Values above 2^53 lose precision. */
  number(): number {
    const value = this.#varint();
    return value % 2 === 0 ? value / 2 : -(value + 1) / 2;
  }

  text(): Buffer {
    const size = this.#varint();
    if (this.at + size > this.#bytes.length) throw damaged();
    this.at += size;
    return this.#bytes.subarray(this.at - size, this.at);
  }

  items(): Span[] {
    const { type, size } = this.#listHeader();
    const spans: Span[] = [];
    for (let i = 0; i < size; i++) {
      const start = this.at;
      this.#skipItem(type, 0);
      spans.push({ start, end: this.at });
    }
    return spans;
  }

  #byte(): number {
    const byte = this.#bytes[this.at++];
    if (byte === undefined) throw damaged();
    return byte;
  }

  #varint(): number {
    let value = 0;
    for (let factor = 1; ; factor *= 0x80) {
      const byte = this.#byte();
      value += (byte & 0x7f) * factor;
      if (byte < 0x80) return value;
    }
  }

  #listHeader(): { type: number; size: number } {
    const head = this.#byte();
    return { type: head & 0x0f, size: head >> 4 === 15 ? this.#varint() : head >> 4 };
  }

  #skip(type: number, depth: number): void {
    if (depth > DEPTH_MAX) throw damaged();
    switch (type) {
      case TRUE:
      case FALSE:
        break; // a boolean's value is in the field header
      case BYTE:
        this.at += 1;
        break;
      case I16:
      case I32:
      case I64:
        this.#varint();
        break;
      case DOUBLE:
        this.at += 8;
        break;
      case BINARY: {
        const size = this.#varint();
        this.at += size;
        break;
      }
      case LIST:
      case SET: {
        const items = this.#listHeader();
        for (let i = 0; i < items.size; i++) this.#skipItem(items.type, depth + 1);
        break;
      }
      case MAP: {
        const size = this.#varint();
        const types = size > 0 ? this.#byte() : 0;
        for (let i = 0; i < 2 * size; i++) this.#skipItem(i % 2 === 0 ? types >> 4 : types & 0x0f, depth + 1);
        break;
      }
      case STRUCT:
        for (let head = this.#byte(); head !== 0; head = this.#byte()) {
          if (head >> 4 === 0) this.#varint();
          this.#skip(head & 0x0f, depth + 1);
        }
        break;
      default:
        throw damaged();
    }
    if (this.at > this.#bytes.length) throw damaged();
  }

  #skipItem(type: number, depth: number): void {
    if (type === TRUE || type === FALSE) this.#byte();
    else this.#skip(type, depth);
  }
}

const damaged = (): RangeError => new RangeError('its description is damaged');
