/**
 * Collects a program's output records in memory, to sort them for a shuffle. Keys and values are stored one after the other in one buffer, and their
 * positions in parallel arrays. Invariant: `bytes <= bytesMax`, unless there is only one record.
 */
import { copyBytes } from '../../../datasets/core/bytes.ts';
import { allocate, copied, grown } from '../../../datasets/core/memory.ts';
import { partitionOf } from './partition.ts';
import { type KeyOrder, sortKeys } from './sort-keys.ts';

const ENTRIES_MIN = 1 << 10;
/** Memory per record: 14 bytes for its offset, two lengths and partition, and 16 for the working arrays of `sortKeys`. */
const ENTRY_BYTES = 14 + 16;

export class SortBuffer {
  count = 0;
  arena: Uint8Array;
  /** Where each record's key starts in `arena`. The value follows the key. */
  offsets: Uint32Array = new Uint32Array(ENTRIES_MIN);
  keyLengths: Uint32Array = new Uint32Array(ENTRIES_MIN);
  valueLengths: Uint32Array = new Uint32Array(ENTRIES_MIN);
  #partitions: Uint16Array = new Uint16Array(ENTRIES_MIN);
  #arenaUsed = 0;
  readonly #bytesMax: number;
  readonly #partitionCount: number;

  /** `arena`: preallocated memory for keys and values. By default a small buffer that grows. */
  constructor(partitionCount: number, bytesMax: number, arena: Uint8Array = allocate(1 << 16)) {
    this.arena = arena;
    this.#partitionCount = partitionCount;
    this.#bytesMax = bytesMax;
  }

  get bytes(): number {
    return this.#arenaUsed + this.count * ENTRY_BYTES;
  }

  /** @returns false if the buffer is full. */
  add(key: Uint8Array, keyStart: number, keyEnd: number, value: Uint8Array, valueStart: number, valueEnd: number): boolean {
    const length = keyEnd - keyStart + (valueEnd - valueStart);
    if (this.count > 0 && this.bytes + length + ENTRY_BYTES > this.#bytesMax) return false;
    if (this.#arenaUsed + length > this.arena.length) this.arena = grown(this.arena, this.#arenaUsed + length, this.#bytesMax);
    if (this.count === this.offsets.length) this.#double();
    const entry = this.count++;
    this.offsets[entry] = this.#arenaUsed;
    this.keyLengths[entry] = keyEnd - keyStart;
    this.valueLengths[entry] = valueEnd - valueStart;
    this.#partitions[entry] = partitionOf(key, keyStart, keyEnd, this.#partitionCount);
    this.#arenaUsed = copyBytes(key, keyStart, keyEnd, this.arena, this.#arenaUsed);
    this.#arenaUsed = copyBytes(value, valueStart, valueEnd, this.arena, this.#arenaUsed);
    return true;
  }

  #double(): void {
    const capacity = this.offsets.length * 2;
    this.offsets = copied(new Uint32Array(capacity), this.offsets);
    this.keyLengths = copied(new Uint32Array(capacity), this.keyLengths);
    this.valueLengths = copied(new Uint32Array(capacity), this.valueLengths);
    this.#partitions = copied(new Uint16Array(capacity), this.#partitions);
  }

  /** Sorts records by partition and key. Records with the same key keep their order. */
  sort(): KeyOrder {
    const { arena: bytes, offsets, keyLengths: lengths, count } = this;
    return sortKeys({ bytes, offsets, lengths, partitions: this.#partitions, count }, this.#partitionCount);
  }

  clear(): void {
    this.count = 0;
    this.#arenaUsed = 0;
  }
}
