/**
 * Cuts a contiguous range of a file, which arrives in blocks, into records. The caller asks for each record, so that it can wait for an asynchronous
 * program between two of them:
 *
 *     cutter.feed(block, start, end);  while (cutter.next()) use(cutter.buffer, cutter.start, cutter.end);
 *     … more blocks …                  cutter.finish(); while (cutter.next()) …
 *
 * A record within one block is a view of that block. Only a record that spans several blocks is copied, and only once. A view stays valid as long as
 * it is referenced. Lines come without their `\n` or `\r\n`; the last line of a file may lack it.
 */
import type { RecordFormat } from '../../../datasets/contract.ts';
import { allocate, NO_BYTES } from '../../../datasets/core/memory.ts';

const NEWLINE = 0x0a;
const RETURN = 0x0d;

export interface RecordCutter {
  buffer: Uint8Array;
  start: number;
  end: number;
  feed(block: Uint8Array, start: number, end: number): void;
  next(): boolean;
  /** Call after the last block. @returns the length of an incomplete fixed-length record at the end; 0 for lines. */
  finish(): number;
}

export function createCutter(format: RecordFormat): RecordCutter {
  return format.kind === 'lines' ? new LineCutter() : new FixedCutter(format.bytes);
}

class LineCutter implements RecordCutter {
  buffer: Uint8Array = NO_BYTES;
  start = 0;
  end = 0;
  #block: Uint8Array = NO_BYTES;
  #at = 0;
  #blockEnd = 0;
  /** Parts of a line that started in earlier blocks. */
  #carried: Uint8Array[] = [];
  #lastLine: Uint8Array | undefined;

  feed(block: Uint8Array, start: number, end: number): void {
    this.#block = block;
    this.#at = start;
    this.#blockEnd = end;
  }

  next(): boolean {
    if (this.#lastLine) {
      this.#setRecord(this.#lastLine, 0, this.#lastLine.length);
      this.#lastLine = undefined;
      return true;
    }
    if (this.#at >= this.#blockEnd) return false;
    const newline = this.#block.indexOf(NEWLINE, this.#at);
    if (newline < 0 || newline >= this.#blockEnd) {
      this.#carried.push(this.#block.subarray(this.#at, this.#blockEnd));
      this.#at = this.#blockEnd;
      return false;
    }
    if (this.#carried.length > 0) {
      this.#carried.push(this.#block.subarray(this.#at, newline));
      const whole = this.#join();
      this.#setRecord(whole, 0, whole.length);
    } else {
      this.#setRecord(this.#block, this.#at, newline);
    }
    this.#at = newline + 1;
    return true;
  }

  finish(): number {
    if (this.#carried.length > 0) this.#lastLine = this.#join();
    return 0;
  }

  #setRecord(buffer: Uint8Array, start: number, end: number): void {
    this.buffer = buffer;
    this.start = start;
    this.end = end > start && buffer[end - 1] === RETURN ? end - 1 : end;
  }

  #join(): Uint8Array {
    const whole = joinPieces(this.#carried);
    this.#carried = [];
    return whole;
  }
}

class FixedCutter implements RecordCutter {
  buffer: Uint8Array = NO_BYTES;
  start = 0;
  end = 0;
  #block: Uint8Array = NO_BYTES;
  #at = 0;
  #blockEnd = 0;
  #carried: Uint8Array[] = [];
  #carriedBytes = 0;
  readonly #bytes: number;

  constructor(bytes: number) {
    this.#bytes = bytes;
  }

  feed(block: Uint8Array, start: number, end: number): void {
    this.#block = block;
    this.#at = start;
    this.#blockEnd = end;
  }

  next(): boolean {
    const missing = this.#bytes - this.#carriedBytes;
    const available = this.#blockEnd - this.#at;
    if (available < missing) {
      if (available > 0) this.#carried.push(this.#block.subarray(this.#at, this.#blockEnd));
      this.#carriedBytes += Math.max(0, available);
      this.#at = this.#blockEnd;
      return false;
    }
    if (this.#carriedBytes > 0) {
      this.#carried.push(this.#block.subarray(this.#at, this.#at + missing));
      this.buffer = joinPieces(this.#carried);
      this.start = 0;
      this.#carried = [];
      this.#carriedBytes = 0;
    } else {
      this.buffer = this.#block;
      this.start = this.#at;
    }
    this.end = this.start + this.#bytes;
    this.#at += missing;
    return true;
  }

  finish(): number {
    return this.#carriedBytes;
  }
}

function joinPieces(pieces: readonly Uint8Array[]): Uint8Array {
  if (pieces.length === 1) return pieces[0]!;
  const whole = allocate(pieces.reduce((sum, piece) => sum + piece.length, 0));
  let at = 0;
  for (const piece of pieces) {
    whole.set(piece, at);
    at += piece.length;
  }
  return whole;
}
