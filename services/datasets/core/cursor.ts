/**
 * A cursor steps through the records of a sequence that is sorted by key. Runs, merges and combined sequences are all cursors, so they can be
 * nested. Nothing is copied: key and value are ranges of memory that stays valid as long as it is referenced.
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

/** Base class that holds the fields of a cursor. */
export abstract class BaseCursor implements Cursor {
  key: Uint8Array = NO_BYTES;
  keyStart = 0;
  keyEnd = 0;
  value: Uint8Array = NO_BYTES;
  valueStart = 0;
  valueEnd = 0;
  abstract next(): boolean;
}
