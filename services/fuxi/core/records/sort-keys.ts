/**
 * Sorts the keys of shuffle records ("entries") by partition, key bytes and entry number, without calling a comparison function per pair.
 *
 * A counting sort puts entries into their partitions. Within a partition, each key is turned into a 64-bit *code*: four bytes of the key, how many of
 * these four bytes the key really has (0 to 4), and the entry's position in the list. The runtime's numeric sort orders the codes. Entries with the
 * same four bytes form a group that is sorted by the next four, and so on (MSD radix sort). Small groups are sorted by insertion.
 *
 * The byte count ranks below the key bytes, so that a key comes before longer keys that start with it, even if these continue with zero bytes. The
 * position in the list keeps equal keys in their original order.
 */
import { assertInvariant } from '../../../base/assert.ts';
import { compareBytes } from '../../../datasets/core/bytes.ts';

/** The keys of all entries, stored in one buffer. */
export interface Keys {
  bytes: Uint8Array;
  offsets: Uint32Array;
  lengths: Uint32Array;
  partitions: Uint16Array;
  count: number;
}

export interface KeyOrder {
  /** Entry numbers, one partition after the other. */
  order: Uint32Array;
  /** The start of each partition in `order`, followed by the end of the last one. */
  starts: Uint32Array;
}

const KEY_BYTES = 4;
/** Layout of a code: the upper 32 bits are key bytes. Of the lower 32, 26 are the position, and the 3 above them the byte count. */
const POSITION_BITS = 26;
const POSITIONS = 2 ** POSITION_BITS;
/** Measured on words: insertion sort is faster than another pass for groups up to this size. */
const INSERTION_MAX = 12;

export function sortKeys(keys: Keys, partitionCount: number): KeyOrder {
  assertInvariant(keys.count <= POSITIONS, `at most ${POSITIONS} entries can be sorted at once`);
  const { order, starts } = byPartition(keys, partitionCount);
  const codes = new BigUint64Array(keys.count);
  const scratch = { codes, halves: new Uint32Array(codes.buffer), entries: new Uint32Array(keys.count) };
  for (let partition = 0; partition < partitionCount; partition++) {
    sortGroup(keys, order, starts[partition]!, starts[partition + 1]!, scratch);
  }
  return { order, starts };
}

function byPartition({ partitions, count }: Keys, partitionCount: number): KeyOrder {
  const starts = new Uint32Array(partitionCount + 1);
  for (let entry = 0; entry < count; entry++) starts[partitions[entry]! + 1]!++;
  for (let partition = 0; partition < partitionCount; partition++) starts[partition + 1]! += starts[partition]!;
  const next = starts.slice(0, partitionCount);
  const order = new Uint32Array(count);
  for (let entry = 0; entry < count; entry++) order[next[partitions[entry]!]!++] = entry;
  return { order, starts };
}

interface Scratch {
  codes: BigUint64Array;
  /** A 32-bit view of `codes`. The lower half of each code comes first (little-endian), as on all processors that Node supports. */
  halves: Uint32Array;
  entries: Uint32Array;
}

function sortGroup(keys: Keys, order: Uint32Array, first: number, end: number, scratch: Scratch): void {
  const { bytes, offsets, lengths } = keys;
  const { codes, halves, entries } = scratch;
  // An explicit stack, because long equal keys would exceed the limit of recursive calls.
  const pending = [first, end, 0];
  while (pending.length > 0) {
    const depth = pending.pop()!;
    const to = pending.pop()!;
    const from = pending.pop()!;
    if (to - from <= INSERTION_MAX) {
      insertionSort(keys, order, from, to, depth);
      continue;
    }
    for (let i = from; i < to; i++) {
      const entry = order[i]!;
      const at = offsets[entry]! + depth;
      const byteCount = Math.min(KEY_BYTES, lengths[entry]! - depth);
      let code = 0;
      if (byteCount === KEY_BYTES) code = (bytes[at]! << 24) | (bytes[at + 1]! << 16) | (bytes[at + 2]! << 8) | bytes[at + 3]!;
      else for (let byte = 0; byte < byteCount; byte++) code |= bytes[at + byte]! << (24 - 8 * byte);
      halves[2 * i + 1] = code;
      halves[2 * i] = (byteCount << POSITION_BITS) | (i - from);
      entries[i] = entry;
    }
    codes.subarray(from, to).sort();
    let groupStart = from;
    for (let i = from; i < to; i++) {
      const position = halves[2 * i]!;
      order[i] = entries[from + (position & (POSITIONS - 1))]!;
      const ends =
        i + 1 === to || halves[2 * i + 3] !== halves[2 * i + 1] || halves[2 * i + 2]! >>> POSITION_BITS !== position >>> POSITION_BITS;
      if (!ends) continue;
      if (i > groupStart && position >>> POSITION_BITS === KEY_BYTES) pending.push(groupStart, i + 1, depth + KEY_BYTES);
      groupStart = i + 1;
    }
  }
}

function insertionSort({ bytes, offsets, lengths }: Keys, order: Uint32Array, from: number, to: number, depth: number): void {
  for (let i = from + 1; i < to; i++) {
    const entry = order[i]!;
    const start = offsets[entry]! + depth;
    const end = offsets[entry]! + lengths[entry]!;
    let position = i;
    for (; position > from; position--) {
      const other = order[position - 1]!;
      if (compareBytes(bytes, offsets[other]! + depth, offsets[other]! + lengths[other]!, bytes, start, end) <= 0) break;
      order[position] = other;
    }
    order[position] = entry;
  }
}
