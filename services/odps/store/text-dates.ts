/**
 * A table that takes its types from its first rows may get dates such as `1/14/2026` as text, which sorts in the wrong order. Such a column is
 * marked, and queries then treat it like that of a task's table. The dates are found anew in the current files, so the mark has no effect once
 * the column has other text. A column that SQL declares as text has no mark. A job's output does not tell whether its text was declared.
 */
import { createReadStream } from 'node:fs';
import {
  addBounds,
  columnStatistics,
  type DatesInText,
  quotedName,
  readFooter,
  readFooterBytes,
  strptimeAdvice,
} from '../../datasets/client.ts';
import type { TableColumn as ReadColumn } from '../../datasets/contract.ts';
import { SqlError } from '../contract.ts';
import { asDeclared } from '../core/alter-columns.ts';
import { alterSql } from '../core/load-target.ts';
import type { TableFile } from '../core/stored-table.ts';
import { type FileRanges, findColumn, nestedMarkOf, type TableColumn } from '../core/table-columns.ts';

type Files = readonly { ranges?: FileRanges | null | undefined }[];
type KnownDates = Pick<ReadColumn, 'dates' | 'nestedDates' | 'times'>;

/** Whether a column that takes its type from these files needs the mark. */
export function hasTextDates(column: TableColumn, files: Files): boolean {
  const { dates, times } = datesIn(column, files);
  // Times in UTC sort as text, and a filter on that text can skip files.
  const hasOffsets = times !== undefined && (times.isMixed || !times.shape.endsWith('Z'));
  return dates !== undefined || hasOffsets;
}

/** What a query must know about the text of a column. */
export const datesOfColumn = (column: TableColumn, files: Files): KnownDates =>
  column.hadDates ? datesIn(column, files) : { ...(column.nested as KnownDates | undefined) };

/**
 * Marks the columns of `create table … as`. Text that the query makes itself, or that is declared as text, has no mark.
 * @param local the table's files, on this disk. @param read the columns that the query reads
 */
export async function markDatesOfQuery(
  columns: readonly TableColumn[],
  local: readonly TableFile[],
  read: readonly ReadColumn[],
): Promise<TableColumn[]> {
  if (!read.some(({ dates, nestedDates, times }) => dates || nestedDates || times)) return [...columns];
  const statistics = local[0] && (await statisticsOf(local[0]));
  return columns.map((column) => {
    const source = findColumn(read, column.name);
    if (column.type !== 'VARCHAR') return { ...column, ...nestedMarkOf({ type: column.type, ...statistics?.get(column.name) }) };
    if (source?.isGiven) return asDeclared(column);
    // The table may begin without rows.
    return source?.dates || hasTextDates(column, local) ? { ...column, hadDates: true } : column;
  });
}

async function statisticsOf({ path, size }: TableFile): Promise<ReturnType<typeof columnStatistics>['columns']> {
  const read = (start: number, length: number): AsyncIterable<Uint8Array> => createReadStream(path, { start, end: start + length - 1 });
  return columnStatistics(readFooter(await readFooterBytes({ path, size, isCompressed: false, read }))).columns;
}

/** A query that compares a file's dates returns them as dates. Errors: InvalidSql if these would join text that spells them otherwise. */
export function refuseOtherSpelling(table: string, column: TableColumn, givenType: string, files: Files): void {
  if (!/^(DATE|TIMESTAMP[\w ]*)$/.test(givenType)) return;
  const { example, formats = [] } = datesIn(column, files.slice(0, 1)).dates ?? {};
  if (example === undefined) return;
  const name = quotedName(column.name);
  const conversions = strptimeAdvice(name, formats);
  throw new SqlError(
    'InvalidSql',
    `the column ${column.name} of the table ${table} has dates as text, such as ${JSON.stringify(example)}, and the new rows would spell them in another way. ` +
      `To keep their text, let the query compare ${conversions} instead of ${name}. To store dates, run: ${alterSql(table, [`alter ${name} type ${givenType} using ${conversions}`])}`,
  );
}

function datesIn({ id, type }: TableColumn, files: Files): DatesInText {
  if (type !== 'VARCHAR') return {};
  let found: DatesInText = {};
  for (const { ranges } of files) {
    const { min, max } = ranges?.[id] ?? {};
    if (min !== undefined && max !== undefined) found = addBounds(found, [min, max]);
  }
  return found;
}
