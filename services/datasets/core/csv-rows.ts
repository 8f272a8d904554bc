import { CsvCells, type CsvSyntax } from './csv-cells.ts';

/** The longest row that is read, which is also that of JSON. Where a quote is never closed, the rest of the file would be one row. */
export const ROW_BYTES_MAX = 64 << 20;

/** Cuts a file that comes in blocks into rows. */
export class CsvRows {
  readonly cells: CsvCells;
  /** Of the table: the header is row 1. */
  row = 0;
  readonly #onRow: (bytes: Uint8Array) => void;
  /** The beginning of a row that goes on in the next block. */
  #rest: Uint8Array[] = [];
  #restBytes = 0;
  /** Do not look for the end of a long row again before its length has doubled. */
  #triedBytes = 0;

  /** @param onRow reads the row from `cells`; the bytes are those that its cells refer to */
  constructor(syntax: CsvSyntax, onRow: (bytes: Uint8Array) => void) {
    this.cells = new CsvCells(syntax);
    this.#onRow = onRow;
  }

  /** @returns false if a row is longer than `ROW_BYTES_MAX` */
  push(block: Uint8Array, start = 0, end = block.length, isLast = false): boolean {
    if (start < end) this.#rest.push(block.subarray(start, end));
    this.#restBytes += end - start;
    if (!isLast && this.#restBytes < 2 * this.#triedBytes) return true;
    const bytes = this.#rest.length === 1 ? this.#rest[0]! : Buffer.concat(this.#rest);
    let at = 0;
    while (at < bytes.length) {
      const next = this.cells.next(bytes, at, bytes.length, isLast);
      if (next < 0) break;
      if (this.cells.count > 0) {
        this.row++;
        this.#onRow(bytes);
      }
      at = next;
    }
    this.#restBytes = this.#triedBytes = bytes.length - at;
    this.#rest = at === bytes.length ? [] : [bytes.subarray(at)];
    return this.#restBytes <= ROW_BYTES_MAX;
  }
}
