import type { InputFormat } from '../contract.ts';
import type { Cursor } from '../core/cursor.ts';
import type { Piece } from './input-files.ts';

/** Progress of the running attempt. */
export interface InputCounts {
  bytesIn: number;
  recordsIn: number;
}

export type OpenInput =
  | { kind: 'files'; format: InputFormat; pieces: AsyncIterable<Piece> }
  | { kind: 'shuffle'; cursor: Cursor }
  | { kind: 'none' };
