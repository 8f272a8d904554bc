import type { InputFormat } from '../contract.ts';
import type { Cursor } from '../core/cursor.ts';
import type { InputSlice } from './input-files.ts';

/** How much input the running attempt has read. `OpenInput` is that input: slices of files, a shuffle's sorted records, or nothing. */
export interface InputCounts {
  bytesIn: number;
  recordsIn: number;
}

export type OpenInput =
  | { kind: 'files'; format: InputFormat; pieces: AsyncIterable<InputSlice> }
  | { kind: 'shuffle'; cursor: Cursor }
  | { kind: 'none' };
