import { PATH_BYTES_MAX } from './path.ts';

/** The empty value. One shared object, since most directories have it. */
export const NO_BYTES = new Uint8Array(0);

/**
 * How the tree stores a value. Small values are stored as strings with one byte per character, because V8 stores these most efficiently: 100
 * bytes take 128 bytes as a string, 204 as a view of a shared buffer, and 540 as an array with its own buffer (measured with Node 20). Strings
 * are also the fastest to create, and halve the work of the garbage collector. And a string is a copy, which is required: a view of the log entry
 * would keep the whole entry in memory as long as the node does not change.
 */
export type PackedBytes = string | Uint8Array;

/** `null` for a node that a ZooKeeper client created without a value. Native clients read it as empty. */
export type PackedValue = PackedBytes | null;

/** Above this size, the overhead of an array is small, and a string would have to be converted at each read. */
const TEXT_BYTES_MAX = 4_096;

/** Buffer's undocumented method for decoding Latin-1, which accepts any byte array. Node's type definitions do not include it. */
const latin1Slice = (Buffer.prototype as unknown as { latin1Slice(this: Uint8Array, start: number, end: number): string }).latin1Slice;

export function packBytes(bytes: Uint8Array): PackedBytes {
  return packByteRange(bytes, 0, bytes.length);
}

/** Packs the bytes from `begin` up to `end`. Avoids creating a view, which would cost as much as the packing. */
export function packByteRange(bytes: Uint8Array, begin: number, end: number): PackedBytes {
  if (end - begin > TEXT_BYTES_MAX) return new Uint8Array(bytes.subarray(begin, end));
  return begin === end ? '' : latin1Slice.call(bytes, begin, end);
}

export function unpackBytes(packed: PackedValue): Uint8Array {
  if (packed === null) return NO_BYTES;
  if (typeof packed !== 'string') return packed;
  return packed.length === 0 ? NO_BYTES : Buffer.from(packed, 'latin1');
}

/**
 * Returns a copy of the string with its own memory. In V8, a substring of VIEW_LENGTH_MIN or more characters keeps its whole parent in memory: a name
 * would keep its path, and a path its decoded batch. So the tree copies every string that it keeps.
 */
export function copyString(text: string): string {
  if (text.length < VIEW_LENGTH_MIN) return text;
  if (text.length > scratch.length || !isOneByte(text)) return Buffer.from(text, 'utf16le').toString('utf16le');
  return latin1Slice.call(scratch, 0, scratch.write(text, 'latin1'));
}

const VIEW_LENGTH_MIN = 13;
/** Buffer for copying a path. Not used between calls. */
const scratch = Buffer.allocUnsafeSlow(PATH_BYTES_MAX);

export function isOneByte(text: string): boolean {
  for (let i = 0; i < text.length; i++) if (text.charCodeAt(i) > 255) return false;
  return true;
}
