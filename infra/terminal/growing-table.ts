import { widthOf } from '../../services/base/columns.ts';
import { type Column, columnOf, renderTable } from './table.ts';

/** Rows per batch. Columns never get narrower, so that the batches of a long list stay aligned. */
const BATCH_ROWS = 1_000;

/** A table that is printed while its rows arrive, in batches, so that a long list is never held in memory. */
export class GrowingTable {
  readonly #columns: readonly Column[];
  readonly #write: (text: string) => Promise<boolean>;
  readonly #widths: number[];
  #rows: string[][] = [];
  #hasPrintedHeader = false;

  constructor(columns: readonly (Column | string)[], write: (text: string) => Promise<boolean>) {
    this.#columns = columns.map(columnOf);
    this.#write = write;
    this.#widths = this.#columns.map(({ title }) => title.length);
  }

  /** @returns false when stdout was closed, as by `| head` */
  async add(row: string[]): Promise<boolean> {
    this.#rows.push(row);
    return this.#rows.length < BATCH_ROWS || this.#flush();
  }

  async end(): Promise<boolean> {
    return this.#rows.length === 0 || this.#flush();
  }

  #flush(): Promise<boolean> {
    const rows = this.#rows;
    this.#rows = [];
    for (const row of rows) for (const [i, cell] of row.entries()) this.#widths[i] = Math.max(this.#widths[i]!, widthOf(cell));
    // The last column is not padded.
    const columns = this.#columns.map((column, i) => ({ ...column, widthMin: i < this.#columns.length - 1 ? this.#widths[i]! : 0 }));
    const table = renderTable(columns, rows);
    const text = this.#hasPrintedHeader ? table.slice(table.indexOf('\n') + 1) : table;
    this.#hasPrintedHeader = true;
    return this.#write(`${text}\n`);
  }
}
