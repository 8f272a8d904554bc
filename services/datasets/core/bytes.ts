/** Compares byte ranges as unsigned bytes; a prefix comes before a longer key. This is the order of keys in all sorted shuffle data. */

export function compareBytes(a: Uint8Array, aStart: number, aEnd: number, b: Uint8Array, bStart: number, bEnd: number): number {
  const common = Math.min(aEnd - aStart, bEnd - bStart);
  for (let i = 0; i < common; i++) {
    const difference = a[aStart + i]! - b[bStart + i]!;
    if (difference !== 0) return difference;
  }
  return aEnd - aStart - (bEnd - bStart);
}

export function equalBytes(a: Uint8Array, aStart: number, aEnd: number, b: Uint8Array, bStart: number, bEnd: number): boolean {
  const length = aEnd - aStart;
  if (bEnd - bStart !== length) return false;
  for (let i = 0; i < length; i++) if (a[aStart + i] !== b[bStart + i]) return false;
  return true;
}

/** Above this length, a native copy is faster than a loop, although it needs a subarray. */
const COPY_BYTES_MAX = 512;

/**
 * Copies a byte range. Short ranges are copied in a loop, which is cheaper than calling a native copy, and twice as fast with four bytes at a time.
 * The DataViews for that are cached, because many consecutive records are copied between the same two buffers.
 */
export function copyBytes(from: Uint8Array, start: number, end: number, to: Uint8Array, at: number): number {
  const length = end - start;
  let done = 0;
  if (length > COPY_BYTES_MAX) {
    to.set(from.subarray(start, end), at);
    return at + length;
  }
  if (length >= 16) {
    if (from !== source) sourceView = viewOf((source = from));
    if (to !== target) targetView = viewOf((target = to));
    for (; done + 4 <= length; done += 4) targetView.setInt32(at + done, sourceView.getInt32(start + done));
  }
  for (; done < length; done++) to[at + done] = from[start + done]!;
  return at + length;
}

let source: Uint8Array = new Uint8Array(0);
let target: Uint8Array = source;
let sourceView = viewOf(source);
let targetView = sourceView;

export function viewOf(bytes: Uint8Array): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}

/** Writes a whole number in decimal ASCII at `at`. @returns the position after it. */
export function writeDecimal(value: number, to: Uint8Array, at: number): number {
  let rest = Math.abs(value);
  let digits = 1;
  for (let power = 10; power <= rest; power *= 10) digits++;
  let end = at;
  if (value < 0) to[end++] = 0x2d;
  end += digits;
  for (let o = end - 1; digits > 0; o--, digits--) {
    const next = Math.floor(rest / 10);
    to[o] = 0x30 + (rest - next * 10);
    rest = next;
  }
  return end;
}

export const DECIMAL_BYTES_MAX = 17;

/** Parses a whole number in decimal ASCII. @returns NaN if the range holds anything else, or a number above 2^53. */
export function parseDecimal(bytes: Uint8Array, start: number, end: number): number {
  const negative = bytes[start] === 0x2d;
  const first = negative ? start + 1 : start;
  if (first === end) return Number.NaN;
  let value = 0;
  for (let i = first; i < end; i++) {
    const digit = bytes[i]! - 0x30;
    if (digit < 0 || digit > 9) return Number.NaN;
    value = value * 10 + digit;
  }
  if (value > Number.MAX_SAFE_INTEGER) return Number.NaN;
  return negative ? -value : value;
}

const NEWLINE = 0x0a;

/** Below this length, creating an Int32Array costs more than it saves. */
const WORDS_BYTES_MIN = 256;

/** Counts newlines four bytes at a time (SWAR), which halves the time. */
export function countNewlines(bytes: Uint8Array, start: number, end: number): number {
  let count = 0;
  let at = start;
  if (end - start >= WORDS_BYTES_MIN) {
    for (; (bytes.byteOffset + at) % 4 !== 0; at++) if (bytes[at] === NEWLINE) count++;
    const words = new Int32Array(bytes.buffer, bytes.byteOffset + at, (end - at) >> 2);
    for (let i = 0; i < words.length; i++) {
      const others = words[i]! ^ 0x0a0a0a0a;
      // The highest bit of each byte becomes 1 if the byte is a newline. All other bits become 0.
      const found = ~(((others & 0x7f7f7f7f) + 0x7f7f7f7f) | others | 0x7f7f7f7f);
      if (found !== 0) count += Math.imul(found >>> 7, 0x01010101) >>> 24;
    }
    at += 4 * words.length;
  }
  for (; at < end; at++) if (bytes[at] === NEWLINE) count++;
  return count;
}
