/** A title to the left of a formatted table would add a column without values. */
import { type CellArea, columnName } from '../core/cell-area.ts';
import { PREAMBLE_ROWS_MAX } from '../core/preamble.ts';
import { firstColumnOf, ROWS_FOR_COLUMNS } from './sheet-csv.ts';
import type { SheetRow } from './sheet-rows.ts';

/** Leaves out the columns on the left of `table` that have only text, and nothing below its header. `onTitle` gets the names of their cells. */
export async function* withoutSideTitle(
  batches: AsyncIterable<SheetRow[]>,
  table: CellArea,
  onTitle: (cells: string[]) => void,
): AsyncGenerator<SheetRow[]> {
  let first: SheetRow[] | undefined = [];
  for await (const rows of batches) {
    if (!first) {
      yield rows;
      continue;
    }
    first = first.concat(rows);
    if (first.length < ROWS_FOR_COLUMNS) continue;
    yield trimmed(first, table, onTitle);
    first = undefined;
  }
  if (first) yield trimmed(first, table, onTitle);
}

function trimmed(rows: SheetRow[], table: CellArea, onTitle: (cells: string[]) => void): SheetRow[] {
  const body = rows.slice(0, ROWS_FOR_COLUMNS).filter(({ number }) => number > table.top);
  const left = Math.min(table.left, ...body.map(firstColumnOf));
  const title = rows
    .filter(({ number }) => number <= table.top)
    .flatMap((row) => row.cells.slice(0, left).flatMap((cell, column) => ({ row, column, isValue: cell.isValue })));
  if (title.length === 0 || title.length > PREAMBLE_ROWS_MAX || title.some(({ isValue }) => isValue)) return rows;
  for (const { row, column } of title) delete row.cells[column];
  onTitle(title.map(({ row, column }) => `${columnName(column)}${row.number}`));
  return rows.filter((row) => firstColumnOf(row) >= 0);
}
