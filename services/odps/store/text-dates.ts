/**
 * A table that takes its types from its first rows may get dates such as `1/14/2026` as text, which sorts in the wrong order. Such a column is
 * marked, and queries then treat it like that of a task's table. The dates are found anew in the current files, so the mark has no effect once
 * the column has other text. A column that somebody has declared as text is never marked.
 */
import { addBounds, type DatesInText } from '../../datasets/client.ts';
import type { FileRanges, TableColumn } from '../core/table-columns.ts';

type Files = readonly { ranges?: FileRanges | null | undefined }[];

/** @param isInferred whether the column gets its type from these files */
export function markDates(columns: readonly TableColumn[], files: Files, isInferred: (id: number) => boolean = () => true): TableColumn[] {
  return columns.map((column) => {
    if (!isInferred(column.id)) return column;
    const { dates, times } = datesIn(column, files);
    // Times in UTC sort as text, and a filter on that text can skip files.
    const hasOffsets = times !== undefined && (times.isMixed || !times.shape.endsWith('Z'));
    return dates || hasOffsets ? { ...column, hadDates: true } : column;
  });
}

/** What a query must know about the text of a column. */
export const datesOfColumn = (column: TableColumn, files: Files): DatesInText => (column.hadDates ? datesIn(column, files) : {});

function datesIn({ id, type }: TableColumn, files: Files): DatesInText {
  if (type !== 'VARCHAR') return {};
  let found: DatesInText = {};
  for (const { ranges } of files) {
    const { min, max } = ranges?.[id] ?? {};
    if (min !== undefined && max !== undefined) found = addBounds(found, [min, max]);
  }
  return found;
}
