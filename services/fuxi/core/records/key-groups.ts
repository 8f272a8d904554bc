/**
 * Groups the records of a sorted sequence by key, for a user's reduce or combine function. Records are read on demand, so a group may be larger than
 * memory. Values that the function did not read are skipped when it asks for the next key.
 */
import { equalBytes, parseDecimal } from '../../../datasets/core/bytes.ts';
import type { Cursor } from '../../../datasets/core/cursor.ts';
import { NO_BYTES } from '../../../datasets/core/memory.ts';

export class KeyGroups {
  key: Uint8Array = NO_BYTES;
  keyStart = 0;
  keyEnd = 0;
  records = 0;
  /** Bytes of the keys and values read so far. */
  bytes = 0;
  readonly #cursor: Cursor;
  /**
   * Position of the cursor: `first` on a value that was not returned yet, `inside` on a returned value, `ahead` on the first record of the next group, `end`
   * past the last record.
   */
  #state: 'start' | 'first' | 'inside' | 'ahead' | 'end' = 'start';

  constructor(cursor: Cursor) {
    this.#cursor = cursor;
  }

  /** Moves to the next key, and returns false if there is none. */
  next(): boolean {
    while (this.nextValue());
    if (this.#state === 'start') this.#state = this.#cursor.next() ? 'ahead' : 'end';
    if (this.#state === 'end') return false;
    this.key = this.#cursor.key;
    this.keyStart = this.#cursor.keyStart;
    this.keyEnd = this.#cursor.keyEnd;
    this.#state = 'first';
    return true;
  }

  /** Moves to the next value of this key, which is then in `value`, `valueStart` and `valueEnd`. */
  nextValue(): boolean {
    const cursor = this.#cursor;
    if (this.#state === 'first') this.#state = 'inside';
    else if (this.#state !== 'inside') return false;
    else if (!cursor.next()) {
      this.#state = 'end';
      return false;
    } else if (!equalBytes(this.key, this.keyStart, this.keyEnd, cursor.key, cursor.keyStart, cursor.keyEnd)) {
      this.#state = 'ahead';
      return false;
    }
    this.records++;
    this.bytes += cursor.keyEnd - cursor.keyStart + cursor.valueEnd - cursor.valueStart;
    return true;
  }

  get value(): Uint8Array {
    return this.#cursor.value;
  }

  get valueStart(): number {
    return this.#cursor.valueStart;
  }

  get valueEnd(): number {
    return this.#cursor.valueEnd;
  }

  /** The sum of this key's remaining values; NaN if one of them is not a whole number in decimal. */
  sum(): number {
    let sum = 0;
    while (this.nextValue()) sum += parseDecimal(this.#cursor.value, this.#cursor.valueStart, this.#cursor.valueEnd);
    return sum;
  }
}
