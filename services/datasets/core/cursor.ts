/**
 * A cursor steps through records that are sorted by key. A shuffle's sorted runs, their merges and a combiner's output are all cursors, so they nest.
 * Nothing is copied: key and value are ranges of memory that stays valid as long as it is referenced.
 */
import { NO_BYTES } from './memory.ts';

export interface Cursor {
  key: Uint8Array;
  keyStart: number;
  keyEnd: number;
  value: Uint8Array;
  valueStart: number;
  valueEnd: number;
  /** Moves to the next record. @returns false at the end; the fields are then undefined. */
  next(): boolean;
}

export abstract class BaseCursor implements Cursor {
  key: Uint8Array = NO_BYTES;
  keyStart = 0;
  keyEnd = 0;
  value: Uint8Array = NO_BYTES;
  valueStart = 0;
  valueEnd = 0;
  abstract next(): boolean;
}
