/** Decides whether a load that replaces a table is compared with it. */

import { formatCount } from '../../base/units.ts';
import { batchOfFile } from './batches.ts';
import { isSameLayout, type TableLayout } from './load-target.ts';
import type { FileRanges } from './table-columns.ts';
import { writerOfFile } from './writers.ts';

interface Side extends TableLayout {
  files: readonly { rows: number; ranges?: FileRanges | null }[];
}

/** One container compares about a million rows a second, while the job's stages could use the whole cluster. */
const COMPARED_ROWS_MAX = 200_000_000;

/** @returns undefined if the rows can be compared */
export function whyNotCompared(table: Side, load: Side): string | undefined {
  if (!isSameLayout(table, load)) return 'its columns change';
  if (table.partitionedBy.length > 0) return 'it has partitions';
  // A later append or merge would take the remaining rows for its own.
  if (table.files.some((file) => (batchOfFile(file) ?? writerOfFile(file)) !== undefined)) return 'it has rows of an append or a cursor';
  const rows = table.files.reduce((sum, file) => sum + file.rows, 0);
  return rows > COMPARED_ROWS_MAX ? `it has more than ${formatCount(COMPARED_ROWS_MAX)} rows` : undefined;
}
