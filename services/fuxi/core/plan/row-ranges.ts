/** Divides the rows of Parquet files among the instances of a task with `batches`. A range is `[file index, first row, number of rows]`. */
import type { Range } from './splits.ts';

export interface RowGroupSize {
  rows: number;
  bytes: number;
}

export interface RowRanges {
  instances: Range[][];
  /** The same ranges in bytes, estimated, for the sizes and the locality of the instances. */
  byteRanges: Range[][];
}

/** Even a small file costs requests to Pangu, so many of them are spread over several instances. */
const FILES_MAX = 500;

/**
 * `auto` packs whole row groups up to `splitBytes`, so that nothing is fetched twice. A number of instances gets equal numbers of rows, even out of one
 * row group, because a small table can take long to process.
 * @param files the row groups of each file
 * @param isFileByFile with `auto`, no instance reads more than one file
 */
export function divideRows(
  files: readonly (readonly RowGroupSize[])[],
  instances: number | 'auto',
  splitBytes: number,
  isFileByFile = false,
): RowRanges {
  const totalRows = files.flat().reduce((sum, { rows }) => sum + rows, 0);
  const divided: RowRanges = { instances: [], byteRanges: [] };
  const addInstance = (): void => {
    divided.instances.push([]);
    divided.byteRanges.push([]);
  };
  const rowsEnd = (): number => (instances === 'auto' ? totalRows : Math.floor((divided.instances.length * totalRows) / instances));
  let [rowsDone, instanceBytes] = [0, 0];
  addInstance();
  for (const [file, groups] of files.entries()) {
    let [row, offset] = [0, 0];
    for (const group of groups) {
      for (let left = group.rows; left > 0; ) {
        const ranges = divided.instances.at(-1)!.length;
        const hasAllFiles = isFileByFile ? divided.instances.at(-1)![0]?.[0] !== file : ranges >= FILES_MAX;
        const isFull =
          instances === 'auto' ? ranges > 0 && (instanceBytes + group.bytes > splitBytes || hasAllFiles) : rowsDone === rowsEnd();
        if (isFull) {
          addInstance();
          instanceBytes = 0;
          continue;
        }
        const rows = Math.min(left, rowsEnd() - rowsDone);
        const bytes = Math.round((group.bytes * rows) / group.rows);
        extend(divided.instances.at(-1)!, [file, row, rows]);
        extend(divided.byteRanges.at(-1)!, [file, offset, bytes]);
        [left, row, rowsDone, offset, instanceBytes] = [left - rows, row + rows, rowsDone + rows, offset + bytes, instanceBytes + bytes];
      }
    }
  }
  while (instances !== 'auto' && divided.instances.length < instances) addInstance();
  return divided;
}

function extend(ranges: Range[], next: Range): void {
  const last = ranges.at(-1);
  if (last?.[0] === next[0]) last[2] += next[2];
  else ranges.push(next);
}
