import { DatasetError } from '../contract.ts';
import { columnName, type SheetRow } from './sheet-rows.ts';

/** A sheet declares its range, but often wrongly, and a second pass would double the time. */
const ROWS_FOR_RANGE = 1_000;

const firstColumnOf = ({ cells }: SheetRow): number => cells.findIndex((cell) => cell !== undefined);

/** The table has the columns in which its first rows have values. Errors: InputCorrupt, for a later value outside them. */
export async function* sheetAsCsv(batches: AsyncIterable<SheetRow[]>, where: string): AsyncGenerator<Buffer> {
  const waiting: SheetRow[] = [];
  let range: { from: number; to: number } | undefined;
  let last = 0;

  function lineOf(row: SheetRow, { from, to }: NonNullable<typeof range>): string {
    const outside = row.cells.length > to ? row.cells.length - 1 : firstColumnOf(row);
    if (outside < from || outside >= to)
      throw new DatasetError(
        'InputCorrupt',
        `${where}, cell ${columnName(outside)}${row.number}: it is beside the table, which has the columns ${columnName(from)} to ${columnName(to - 1)}; give its column a header`,
      );
    // A blank line sets a title apart.
    let line = last > 0 && row.number > last + 1 ? '\n' : '';
    last = row.number;
    for (let column = from; column < to; column++) {
      const cell = row.cells[column];
      line += `${column > from ? ',' : ''}${cell === undefined ? '' : `"${cell.replaceAll('"', '""')}"`}`;
    }
    return `${line}\n`;
  }

  function flush(): Buffer {
    const start = range ? '' : 'sep=,\n';
    const first = waiting.slice(0, ROWS_FOR_RANGE);
    range ??= { from: Math.min(...first.map(firstColumnOf)), to: Math.max(...first.map(({ cells }) => cells.length)) };
    return Buffer.from(
      start +
        waiting
          .splice(0)
          .map((row) => lineOf(row, range!))
          .join(''),
    );
  }

  for await (const rows of batches) {
    for (const row of rows) waiting.push(row);
    if (waiting.length >= ROWS_FOR_RANGE) yield flush();
  }
  if (waiting.length > 0) yield flush();
}
