/**
 * Finds the records that belong to a byte range. Files are cut into ranges without looking at their contents, so a record may span two ranges. One
 * rule ensures that each record is read exactly once: **a record belongs to the range that contains its first byte.**
 *
 * So the records of one range are a continuous piece of the file, `[first, past)`, which is empty (`first >= past`) if no record starts in the range:
 * - Lines: `first` is just after the first `\n` at or beyond `offset - 1` (the byte before the range shows whether a line starts with the range),
 *   `past` is just after the first `\n` at or beyond the range's last byte, or the end of the file.
 * - Fixed-length records: both ends are rounded up to a multiple of the record length.
 *
 * This file trims the blocks read from the file to that piece, which is all that a task's command needs. record-cutter.ts cuts it into records.
 */

const NEWLINE = 0x0a;

export interface RangeTrimmer {
  /** Where to start reading. Blocks must be fed from here on, without gaps. */
  readonly position: number;
  /** All bytes up to this offset are needed. Beyond it, read only until `done`. */
  readonly certainEnd: number;
  /** No more blocks are needed. */
  readonly done: boolean;
  /** The piece of this block that belongs to the range, as `[start, end)` within it; empty when `start >= end`. */
  feed(block: Uint8Array): { start: number; end: number };
}

export function trimLines(offset: number, length: number): RangeTrimmer {
  return new LineTrimmer(offset, offset + length);
}

export function trimFixed(offset: number, length: number, recordBytes: number): RangeTrimmer {
  const roundUp = (position: number): number => Math.ceil(position / recordBytes) * recordBytes;
  return new FixedTrimmer(roundUp(offset), roundUp(offset + length));
}

/** States: `skip` to the first record, `take` up to the last byte of the range, `finish` the record that contains that byte, `done`. */
class LineTrimmer implements RangeTrimmer {
  readonly certainEnd: number;
  #state: 'skip' | 'take' | 'finish' | 'done';
  #position: number;
  readonly #end: number;

  constructor(offset: number, end: number) {
    this.#state = offset >= end ? 'done' : offset > 0 ? 'skip' : 'take';
    this.#position = Math.max(0, offset - 1);
    this.#end = end;
    this.certainEnd = end;
  }

  get position(): number {
    return this.#position;
  }

  get done(): boolean {
    return this.#state === 'done';
  }

  feed(block: Uint8Array): { start: number; end: number } {
    const begin = this.#position;
    this.#position += block.length;
    let start = 0;
    if (this.#state === 'skip') {
      const newline = block.indexOf(NEWLINE);
      if (newline < 0) {
        // If the range ends before any newline, a record that started earlier covers the whole range.
        if (this.#position >= this.#end) this.#state = 'done';
        return { start: 0, end: 0 };
      }
      start = newline + 1;
      this.#state = begin + start < this.#end ? 'take' : 'done';
    }
    if (this.#state === 'done') return { start: 0, end: 0 };
    if (this.#state === 'take' && this.#position >= this.#end) this.#state = 'finish';
    if (this.#state === 'take') return { start, end: block.length };
    const newline = block.indexOf(NEWLINE, Math.max(start, this.#end - 1 - begin));
    if (newline < 0) return { start, end: block.length };
    this.#state = 'done';
    return { start, end: newline + 1 };
  }
}

class FixedTrimmer implements RangeTrimmer {
  readonly certainEnd: number;
  #position: number;

  constructor(first: number, past: number) {
    this.#position = first;
    this.certainEnd = past;
  }

  get position(): number {
    return this.#position;
  }

  get done(): boolean {
    return this.#position >= this.certainEnd;
  }

  feed(block: Uint8Array): { start: number; end: number } {
    const end = Math.max(0, Math.min(block.length, this.certainEnd - this.#position));
    this.#position += block.length;
    return { start: 0, end };
  }
}
