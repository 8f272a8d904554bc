/**
 * The files with the rows of a cursor are tagged with their *writer*, among their statistics like a batch. Compaction keeps the files of different
 * writers apart, and a merge removes only files that have its keys. So the catalogue alone shows whether a change has touched a cursor's rows.
 */
import type { FileRanges } from './table-columns.ts';

interface File {
  ranges?: FileRanges | null;
}

type Partition = readonly (string | null)[];

/** The latest version of a table that is known to have a cursor's rows as its last run has left them. */
export interface CursorMark {
  table: string;
  id: string;
  version: number;
  writer: string;
  /** Absent for an append. */
  key?: string[] | undefined;
  /** Set if the rows are merged into one partition. */
  partition?: Partition | undefined;
  hasRows: boolean;
}

export interface RowChange {
  added: readonly { partition: Partition }[];
  removed: readonly File[];
  /** For a job's merge: the columns that it has compared, with those of its partition, in lowercase. */
  key?: readonly string[] | undefined;
}

export const writerOfFile = ({ ranges }: File): string | undefined => ranges?.writer?.min;

export const writtenBy = <Each extends File>(files: readonly Each[], writer: string | undefined): Each[] =>
  files.map((file) => (writer === undefined ? file : { ...file, ranges: { ...file.ranges, writer: { min: writer, nulls: 0 } } }));

/** Whether a change has certainly neither removed a row of the cursor nor repeated one of its keys. */
export function sparesRows({ writer, key, partition, hasRows }: CursorMark, change: RowChange): boolean {
  if (change.removed.some((file) => writerOfFile(file) === writer)) return false;
  if (!key || !hasRows || change.key?.every((column) => key.includes(column))) return true;
  return change.added.every((file) => partition?.some((value, i) => value !== file.partition[i]));
}
