/**
 * Encodes the sort keys of a record as one normalized key, whose bytewise order is the requested order. Sorting and merging then only compare bytes,
 * and know nothing about columns or numbers.
 *
 * - text: its bytes, with 0 escaped as 0 1, then the terminator 0 0, so that a prefix sorts before a longer text
 * - text as the last key: its bytes
 * - number: sign, count of digits before the decimal point, digits, 0. For a negative number, all but the sign is inverted
 * - descending: all bytes inverted
 *
 * Numbers are parsed as by `sort -n`: spaces, a minus sign, digits and a decimal point, of any length. Anything else counts as 0.
 */
import { copyBytes } from '../../../datasets/core/bytes.ts';
import { allocate, copied } from '../../../datasets/core/memory.ts';
import type { SortKey, SortOrder } from '../document/sort-options.ts';

const [TAB, SPACE, MINUS, DECIMAL_POINT, ZERO, NINE] = [0x09, 0x20, 0x2d, 0x2e, 0x30, 0x39];
const [NEGATIVE, ZERO_VALUE, POSITIVE] = [0, 1, 2];

/** If the sort key is a prefix of the record, returns its length (Infinity for the whole record), so that the key need not be stored twice. */
export function prefixLength({ keys }: SortOrder): number | undefined {
  const [key, ...more] = keys;
  const simple = more.length === 0 && key!.column === undefined && key!.start === 0 && !key!.numeric && !key!.descending;
  return simple ? (key!.length ?? Number.POSITIVE_INFINITY) : undefined;
}

export class KeyMaker {
  /** A reused buffer. The key from the last call of `make` is at its start. */
  bytes: Uint8Array = allocate(256);
  readonly #order: SortOrder;
  readonly #separator: number;
  #from = 0;
  #to = 0;

  constructor(order: SortOrder) {
    this.#order = order;
    this.#separator = order.separator.charCodeAt(0);
  }

  /** Makes the key of a record. @returns its length */
  make(record: Uint8Array, start: number, end: number): number {
    const { keys } = this.#order;
    let at = 0;
    for (let i = 0; i < keys.length; i++) {
      const key = keys[i]!;
      this.#find(key, record, start, end);
      const bytesNeeded = at + 2 * (this.#to - this.#from) + 8;
      if (bytesNeeded > this.bytes.length) this.bytes = copied(allocate(2 * bytesNeeded), this.bytes);
      const begin = at;
      if (key.numeric) at = writeNumber(record, this.#from, this.#to, this.bytes, at);
      else if (i === keys.length - 1 && !key.descending) at = copyBytes(record, this.#from, this.#to, this.bytes, at);
      else at = writeText(record, this.#from, this.#to, this.bytes, at);
      if (key.descending) invert(this.bytes, begin, at);
    }
    return at;
  }

  /** Sets `#from` and `#to` to the byte range of a key. It is empty if the record is too short, or has too few columns. */
  #find({ column, start: skipped, length }: SortKey, record: Uint8Array, start: number, end: number): void {
    let from = start;
    let to = end;
    if (column !== undefined) {
      for (let left = column; left > 1 && from <= end; left--) from = this.#endOfColumn(record, from, end) + 1;
      to = from > end ? end : this.#endOfColumn(record, from, end);
    }
    this.#from = Math.min(from + skipped, to);
    this.#to = length === undefined ? to : Math.min(this.#from + length, to);
  }

  #endOfColumn(record: Uint8Array, from: number, end: number): number {
    let at = from;
    while (at < end && record[at] !== this.#separator) at++;
    return at;
  }
}

function writeText(from: Uint8Array, start: number, end: number, to: Uint8Array, at: number): number {
  let next = at;
  for (let i = start; i < end; i++) {
    const byte = from[i]!;
    to[next++] = byte;
    if (byte === 0) to[next++] = 1;
  }
  to[next++] = 0;
  to[next++] = 0;
  return next;
}

function writeNumber(from: Uint8Array, start: number, end: number, to: Uint8Array, at: number): number {
  let i = start;
  while (i < end && (from[i] === SPACE || from[i] === TAB)) i++;
  const negative = i < end && from[i] === MINUS;
  if (negative) i++;
  while (i < end && from[i] === ZERO) i++;
  const integerStart = i;
  i = endOfDigits(from, i, end);
  const point = i;
  // Trailing zeros of the fraction are insignificant.
  let fractionEnd = i < end && from[i] === DECIMAL_POINT ? endOfDigits(from, i + 1, end) : point;
  while (fractionEnd > point + 1 && from[fractionEnd - 1] === ZERO) fractionEnd--;
  if (point === integerStart && fractionEnd <= point + 1) {
    to[at] = ZERO_VALUE;
    return at + 1;
  }
  to[at] = negative ? NEGATIVE : POSITIVE;
  let next = writeLength(point - integerStart, to, at + 1);
  next = copyBytes(from, integerStart, point, to, next);
  if (fractionEnd > point + 1) next = copyBytes(from, point + 1, fractionEnd, to, next);
  to[next++] = 0;
  if (negative) invert(to, at + 1, next);
  return next;
}

function endOfDigits(bytes: Uint8Array, start: number, end: number): number {
  let at = start;
  while (at < end && bytes[at]! >= ZERO && bytes[at]! <= NINE) at++;
  return at;
}

/** Writes a length in an order-preserving encoding: one byte, or 255 followed by four big-endian bytes. */
function writeLength(length: number, to: Uint8Array, at: number): number {
  if (length < 255) {
    to[at] = length;
    return at + 1;
  }
  to[at] = 255;
  for (let i = 0; i < 4; i++) to[at + 1 + i] = length >>> (24 - 8 * i);
  return at + 5;
}

function invert(bytes: Uint8Array, start: number, end: number): void {
  for (let i = start; i < end; i++) bytes[i] = ~bytes[i]!;
}
