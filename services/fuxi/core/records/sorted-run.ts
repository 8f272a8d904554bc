/**
 * Encodes and decodes sorted runs, the contents of shuffle files. A run is a sequence of records sorted by key. A record is the lengths of its key
 * and its value, as varints (7 bits per byte, least significant first), followed by the key and the value, which may contain any bytes.
 */

import { copyBytes } from '../../../datasets/core/bytes.ts';
import { BaseCursor } from '../../../datasets/core/cursor.ts';
import { FuxiError } from '../../contract.ts';

const VARINT_BYTES_MAX = 5;
export const RECORD_HEADER_BYTES_MAX = 2 * VARINT_BYTES_MAX;

/** Writes one record at `at`; the caller must ensure that it fits. @returns the position after it. */
export function writeRecord(
  key: Uint8Array,
  keyStart: number,
  keyEnd: number,
  value: Uint8Array,
  valueStart: number,
  valueEnd: number,
  to: Uint8Array,
  at: number,
): number {
  let end = writeVarint(keyEnd - keyStart, to, at);
  end = writeVarint(valueEnd - valueStart, to, end);
  end = copyBytes(key, keyStart, keyEnd, to, end);
  return copyBytes(value, valueStart, valueEnd, to, end);
}

function writeVarint(value: number, to: Uint8Array, at: number): number {
  let rest = value;
  let end = at;
  while (rest >= 0x80) {
    to[end++] = (rest & 0x7f) | 0x80;
    rest >>>= 7;
  }
  to[end++] = rest;
  return end;
}

/**
 * Reads the next bytes of a run that is not completely in memory. Returns a new block that starts with `rest` and has at least `needed` bytes, or
 * fewer at the end of the run; `undefined` if nothing follows `rest`.
 */
export type Refill = (rest: Uint8Array, needed: number) => Uint8Array | undefined;

export class RunCursor extends BaseCursor {
  #block: Uint8Array;
  #at: number;
  #end: number;
  readonly #refill: Refill | undefined;

  constructor(block: Uint8Array, refill?: Refill, start = 0, end = block.length) {
    super();
    this.#block = block;
    this.#at = start;
    this.#end = end;
    this.#refill = refill;
  }

  next(): boolean {
    for (let needed = RECORD_HEADER_BYTES_MAX; ; ) {
      const recordBytes = this.#read();
      if (recordBytes === 0) return true;
      if (recordBytes > 0) needed = recordBytes;
      const rest = this.#block.subarray(this.#at, this.#end);
      const block = this.#refill?.(rest, needed);
      if (!block) {
        if (rest.length === 0) return false;
        throw new FuxiError('InputCorrupt', 'a run of a shuffle file ends in the middle of a record');
      }
      this.#block = block;
      this.#at = 0;
      this.#end = block.length;
    }
  }

  /** @returns 0 if a record was read; otherwise the number of bytes needed to continue, or -1 if that is not known yet. */
  #read(): number {
    const block = this.#block;
    const limit = this.#end;
    let at = this.#at;
    let keyLength = 0;
    let valueLength = 0;
    for (let shift = 0; ; shift += 7) {
      if (at >= limit) return -1;
      const byte = block[at++]!;
      keyLength += (byte & 0x7f) * 2 ** shift;
      if (byte < 0x80) break;
    }
    for (let shift = 0; ; shift += 7) {
      if (at >= limit) return -1;
      const byte = block[at++]!;
      valueLength += (byte & 0x7f) * 2 ** shift;
      if (byte < 0x80) break;
    }
    const end = at + keyLength + valueLength;
    if (end > limit) return end - this.#at;
    this.key = block;
    this.keyStart = at;
    this.keyEnd = at + keyLength;
    this.value = block;
    this.valueStart = this.keyEnd;
    this.valueEnd = end;
    this.#at = end;
    return 0;
  }
}
