import { widthOf } from '../../../services/base/columns.ts';
import { GrowingTable } from '../../terminal/growing-table.ts';
import { sanitizeLine } from '../../terminal/sanitize.ts';
import { type Column, columnOf } from '../../terminal/table.ts';

/** Number of leading rows that are buffered to decide whether the table fits. */
const SAMPLE_ROWS = 1_000;
const BETWEEN_COLUMNS = 2;

/** Prints a table if it fits the terminal's width. Otherwise prints each row as a record with one line per value, like psql's `\x`. */
export class FittingTable {
  readonly #columns: readonly Column[];
  readonly #write: (text: string) => Promise<boolean>;
  readonly #widthMax: number;
  readonly #table: GrowingTable;
  /** The buffered rows; undefined once the layout is decided. */
  #bufferedRows: string[][] | undefined = [];
  #recordCount = 0;
  #isTable = true;

  constructor(columns: readonly (Column | string)[], widthMax: number, write: (text: string) => Promise<boolean>) {
    this.#columns = columns.map(columnOf);
    this.#widthMax = widthMax;
    this.#write = write;
    this.#table = new GrowingTable(columns, write);
  }

  /** @returns false when stdout was closed, as by `| head` */
  async add(row: string[]): Promise<boolean> {
    if (!this.#bufferedRows) return this.#isTable ? this.#table.add(row) : this.#printRecord(row);
    this.#bufferedRows.push(row);
    return this.#bufferedRows.length < SAMPLE_ROWS || this.#decide();
  }

  async end(): Promise<boolean> {
    return (await this.#decide()) && (!this.#isTable || this.#table.end());
  }

  async #decide(): Promise<boolean> {
    const rows = this.#bufferedRows ?? [];
    this.#bufferedRows = undefined;
    const widths = this.#columns.map(({ title }, i) =>
      rows.reduce((width, row) => Math.max(width, widthOf(sanitizeLine(row[i]!))), widthOf(title)),
    );
    const width = widths.reduce((sum, each) => sum + each + BETWEEN_COLUMNS, -BETWEEN_COLUMNS);
    if (rows.length > 0) this.#isTable = width <= this.#widthMax;
    for (const row of rows) if (!(await this.add(row))) return false;
    return true;
  }

  #printRecord(row: readonly string[]): Promise<boolean> {
    const titles = this.#columns.map(({ title }) => title);
    const width = Math.max(...titles.map(widthOf));
    const lines = titles.map((title, i) => `${title}${' '.repeat(width - widthOf(title))}  ${sanitizeLine(row[i]!)}`.trimEnd());
    return this.#write(`${`-- row ${++this.#recordCount} `.padEnd(Math.min(this.#widthMax, 40), '-')}\n${lines.join('\n')}\n`);
  }
}
