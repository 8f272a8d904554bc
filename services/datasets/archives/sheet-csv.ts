import { DatasetError } from '../contract.ts';
import { type CellArea, columnName } from '../core/cell-area.ts';
import { READING_HINTS } from '../core/reading-hints.ts';
import type { SheetCell } from './cell-values.ts';
import type { SheetRow } from './sheet-rows.ts';

type Columns = Pick<CellArea, 'left' | 'right'>;

/** A sheet declares its range, but often wrongly, and a second pass would double the time. */
export const ROWS_FOR_COLUMNS = 1_000;

export const firstColumnOf = ({ cells }: SheetRow): number => cells.findIndex((cell) => cell !== undefined);
const lastColumnOf = ({ cells }: SheetRow): number => cells.length - 1;

/**
 * Writes a sheet's rows as CSV. Unless `area` says otherwise, the table has the columns in which its first rows have values.
 * @param isTyped only text is quoted. A plan of release 0.4 counts the bytes of a first line `sep=,` and of quotes around every cell
 * Errors: InputCorrupt, for a later value outside the columns.
 */
export async function* sheetAsCsv(
  batches: AsyncIterable<SheetRow[]>,
  where: string,
  area: CellArea,
  isTyped: boolean,
): AsyncGenerator<Buffer> {
  let waiting: SheetRow[] = [];
  let columns: Columns | undefined;
  let last = 0;

  function fieldOf(cell: SheetCell | undefined): string {
    if (!cell) return '';
    return cell.isValue && isTyped ? cell.text : `"${cell.text.replaceAll('"', '""')}"`;
  }

  function lineOf(row: SheetRow, { left, right }: Columns): string {
    const outside = lastColumnOf(row) > right ? lastColumnOf(row) : firstColumnOf(row);
    if (outside < left || outside > right)
      throw new DatasetError(
        'InputCorrupt',
        `${where}, cell ${columnName(outside)}${row.number}: it is beside the table, which has the columns ${columnName(left)} to ${columnName(right)}; give its column a header, or ${READING_HINTS.range.job}`,
      );
    // A blank line sets a title apart.
    let line = last > 0 && row.number > last + 1 ? '\n' : '';
    last = row.number;
    for (let column = left; column <= right; column++) line += (column > left ? ',' : '') + fieldOf(row.cells[column]);
    return `${line}\n`;
  }

  function flush(): Buffer {
    const start = columns || isTyped ? '' : 'sep=,\n';
    const known = columns ?? columnsOf(waiting.slice(0, ROWS_FOR_COLUMNS), area);
    const lines = waiting.map((row) => lineOf(row, known));
    columns = known;
    waiting = [];
    return Buffer.from(start + lines.join(''));
  }

  for await (const rows of batches) {
    for (const row of rows) waiting.push(row);
    if (waiting.length >= ROWS_FOR_COLUMNS) yield flush();
  }
  if (waiting.length > 0) yield flush();
}

const columnsOf = (rows: readonly SheetRow[], area: CellArea): Columns =>
  Number.isFinite(area.right) ? area : { left: Math.min(...rows.map(firstColumnOf)), right: Math.max(...rows.map(lastColumnOf)) };
