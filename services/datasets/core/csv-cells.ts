import { allocate } from './memory.ts';

/**
 * The dialect of a CSV file, which `CsvCells` splits into rows and cells.
 * - A cell can be quoted. Inside quotes, `""` is a quote; with `backslash`, so is `\"`, as Spark, Hive and MySQL write it.
 * - A row ends at `\n`, `\r\n` or `\r`, even if a file mixes them. Blank lines are skipped, and so are lines with only delimiters, which spreadsheets
 *   write for empty rows.
 * - Spaces between a delimiter and a quote are ignored. A quote in the middle of a cell is literal.
 */
export interface CsvSyntax {
  /** One ASCII character, or empty if the table has a single column. */
  delimiter: string;
  backslash?: true;
  /** Each delimiter is followed by a space, as in hand-typed files. Cells are trimmed. */
  padded?: true;
  /** The rows of a sheet, which keep the types of their cells: all text is quoted, and a number, date, time or boolean is bare, in SQL's spelling. */
  typed?: true;
}

const NEWLINE = 0x0a;
const RETURN = 0x0d;
const SPACE = 0x20;
const TAB = 0x09;
const QUOTE = 0x22;
const BACKSLASH = 0x5c;

/** The cells of one row, as ranges of the bytes passed to `next`. The arrays are reused for each row. */
export class CsvCells {
  count = 0;
  starts = new Int32Array(16);
  ends = new Int32Array(16);
  /** Set for each cell that contains escapes, which `unescaped` must remove. */
  escaped = new Uint8Array(16);
  /** Why the row is invalid CSV, and in which cell. */
  problem: { cell: number; message: string } | undefined;
  /** Whether blank lines precede the row. `hasEmptyRows`: whether any line with only delimiters was skipped so far. */
  isBelowBlank = false;
  hasEmptyRows = false;
  textEnd = 0;
  #text: Uint8Array = Buffer.from(new ArrayBuffer(1024));
  readonly #delimiter: number;
  readonly #backslash: boolean;
  readonly #padded: boolean;
  readonly #typed: boolean;

  constructor({ delimiter, backslash, padded, typed }: CsvSyntax) {
    this.#typed = typed === true;
    this.#padded = padded === true;
    this.#delimiter = delimiter === '' ? -1 : delimiter.charCodeAt(0);
    this.#backslash = backslash === true;
  }

  /**
   * Reads the next non-blank row.
   * @param isLast whether the file ends at `end`
   * @returns the offset after the row; -1 if it continues past `end`; `end` with `count` 0 if no row is left
   */
  next(bytes: Uint8Array, start: number, end: number, isLast: boolean): number {
    const delimiter = this.#delimiter;
    this.problem = undefined;
    if (this.count > 0) this.isBelowBlank = false;
    let at = start;
    for (;;) {
      this.count = 0;
      let isBlank = true;
      for (;;) {
        const cellStart = at;
        while (at < end && bytes[at] === SPACE && delimiter !== SPACE) at++;
        if (at < end && bytes[at] === QUOTE) {
          isBlank = false;
          at = this.#quoted(bytes, at + 1, end, isLast);
          if (at < 0) return -1;
        } else {
          at = cellStart;
          for (; at < end; at++) {
            const byte = bytes[at]!;
            if (byte === delimiter || byte === NEWLINE || byte === RETURN) break;
            if (byte !== SPACE && byte !== TAB) isBlank = false;
          }
          this.#addPlain(bytes, cellStart, at);
        }
        if (at === end) {
          if (!isLast) return -1;
          if (isBlank) this.#skipRow();
          return end;
        }
        if (bytes[at] !== delimiter) break;
        at++;
      }
      if (bytes[at] === RETURN) {
        if (at + 1 === end && !isLast) return -1;
        if (bytes[at + 1] === NEWLINE && at + 1 < end) at++;
      }
      at++;
      if (!isBlank) return at;
      this.#skipRow();
      if (at === end) return end;
    }
  }

  #skipRow(): void {
    if (this.count > 1) this.hasEmptyRows = true;
    this.isBelowBlank = true;
    this.count = 0;
  }

  /** Reads a quoted cell. @param start the offset after the opening quote. @returns the offset of the delimiter or row end */
  #quoted(bytes: Uint8Array, start: number, end: number, isLast: boolean): number {
    let escaped = 0;
    let at = start;
    for (; ; at++) {
      if (at >= end) {
        if (!isLast) return -1;
        this.problem ??= { cell: this.count, message: 'a quote is opened and never closed' };
        this.#add(start, end, escaped);
        return end;
      }
      const byte = bytes[at]!;
      if (byte === BACKSLASH && this.#backslash) {
        escaped = 1;
        at++;
      } else if (byte === QUOTE) {
        if (at + 1 === end && !isLast) return -1;
        if (bytes[at + 1] !== QUOTE || at + 1 === end) break;
        escaped = 1;
        at++;
      }
    }
    this.#add(start, at, escaped);
    for (at++; at < end && bytes[at] === SPACE && this.#delimiter !== SPACE; at++);
    if (at === end) return isLast ? end : -1;
    const byte = bytes[at]!;
    if (byte === this.#delimiter || byte === NEWLINE || byte === RETURN) return at;
    this.problem ??= { cell: this.count - 1, message: 'text follows the closing quote' };
    for (; at < end && bytes[at] !== this.#delimiter && bytes[at] !== NEWLINE && bytes[at] !== RETURN; at++);
    return at === end && !isLast ? -1 : at;
  }

  #addPlain(bytes: Uint8Array, start: number, end: number): void {
    let [from, to] = [start, end];
    if (this.#padded) {
      while (from < to && bytes[from] === SPACE) from++;
      while (to > from && bytes[to - 1] === SPACE) to--;
    }
    this.#add(from, to, 0);
  }

  #add(start: number, end: number, escaped: number): void {
    if (this.count === this.starts.length) {
      this.starts = doubled(this.starts);
      this.ends = doubled(this.ends);
      this.escaped = doubled(this.escaped);
    }
    this.starts[this.count] = start;
    this.ends[this.count] = end;
    this.escaped[this.count++] = escaped;
  }

  /** Whether a cell is one of a sheet's value cells (cell-types.ts). */
  isValue(bytes: Uint8Array, cell: number): boolean {
    if (!this.#typed) return false;
    const start = this.starts[cell]!;
    return start < this.ends[cell]! && bytes[start - 1] !== QUOTE;
  }

  texts(bytes: Uint8Array): string[] {
    return Array.from({ length: this.count }, (_, cell) => {
      if (this.escaped[cell] === 0) return Buffer.from(bytes.subarray(this.starts[cell]!, this.ends[cell]!)).toString();
      const text = this.unescaped(bytes, cell);
      return Buffer.from(text.subarray(0, this.textEnd)).toString();
    });
  }

  /** Unescapes a cell into a shared buffer. The result ends at `textEnd`, and the next call overwrites it. */
  unescaped(bytes: Uint8Array, cell: number): Uint8Array {
    const [start, end] = [this.starts[cell]!, this.ends[cell]!];
    if (this.#text.length < end - start) this.#text = allocate(2 * (end - start));
    const text = this.#text;
    let length = 0;
    for (let at = start; at < end; at++) {
      const byte = bytes[at]!;
      const next = at + 1 < end ? bytes[at + 1]! : 0;
      if ((byte === QUOTE && next === QUOTE) || (byte === BACKSLASH && this.#backslash && (next === QUOTE || next === BACKSLASH))) at++;
      text[length++] = bytes[at]!;
    }
    this.textEnd = length;
    return text;
  }
}
function doubled<A extends Int32Array | Uint8Array>(array: A): A {
  const larger = new (array.constructor as new (length: number) => A)(2 * array.length);
  larger.set(array);
  return larger;
}
