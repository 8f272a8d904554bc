import { CsvCells, type CsvSyntax } from './csv-cells.ts';

/** Size limit of a CSV row or a JSON object. Without it, an unclosed quote would turn the rest of the file into one row. */
export const ROW_BYTES_MAX = 64 << 20;

/** Splits a CSV file that arrives in blocks into rows. */
export class CsvRows {
  readonly cells: CsvCells;
  /** The current row number. The header is row 1. */
  row = 0;
  readonly #onRow: (bytes: Uint8Array) => void;
  /** The start of a row that continues in the next block. */
  #rest: Uint8Array[] = [];
  #restBytes = 0;
  /** The length of the incomplete row at the last try. It is parsed again only once the buffered length has doubled. */
  #triedBytes = 0;

  /** @param onRow called for each row, with the bytes that `cells` refers to */
  constructor(syntax: CsvSyntax, onRow: (bytes: Uint8Array) => void) {
    this.cells = new CsvCells(syntax);
    this.#onRow = onRow;
  }

  /** Adds a block, and calls `onRow` for each complete row. @returns false if a row is longer than `ROW_BYTES_MAX` */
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
