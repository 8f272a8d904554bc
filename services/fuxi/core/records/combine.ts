/**
 * MapReduce's combiner: replaces all records of one key by a single one, in each spill (sorted records written to disk when memory is full) and in
 * the merge of spills. The user's function is called once per key, and may later be called again with its own results.
 */
import { BaseCursor, type Cursor } from '../../../datasets/core/cursor.ts';
import { KeyGroups } from './key-groups.ts';

/** Reads the values of a group and returns the combined value. */
export type Combine = (group: KeyGroups) => Uint8Array;

export function combineCursor(cursor: Cursor, combine: Combine): Cursor {
  return new CombineCursor(cursor, combine);
}

class CombineCursor extends BaseCursor {
  readonly #groups: KeyGroups;
  readonly #combine: Combine;

  constructor(cursor: Cursor, combine: Combine) {
    super();
    this.#groups = new KeyGroups(cursor);
    this.#combine = combine;
  }

  next(): boolean {
    if (!this.#groups.next()) return false;
    this.key = this.#groups.key;
    this.keyStart = this.#groups.keyStart;
    this.keyEnd = this.#groups.keyEnd;
    this.value = this.#combine(this.#groups);
    this.valueStart = 0;
    this.valueEnd = this.value.length;
    return true;
  }
}
