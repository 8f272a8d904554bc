/** Decides when a file gets a deletion vector, and when it is written again. */
import { canHaveVector, deletedRowsOf } from '../../base/deletion-vectors.ts';

interface File {
  path: string;
  size: number;
  /** The live ones. */
  rows: number;
}

/** Writing a smaller file again costs about as much as writing its vector, and keeps later reads simple. */
const BYTES_MIN = 256 << 10;
/** With this share of deleted rows, a rewrite pays: it copies at most four rows for each that it drops. */
const REWRITE_SHARE = 0.2;
/** Bounds the waste if changes keep overtaking the compaction. */
const DELETED_SHARE_MAX = 0.5;

export const storedRowsOf = ({ path, rows }: Pick<File, 'path' | 'rows'>): number => rows + deletedRowsOf(path);

const isMarkable = ({ path, size }: File): boolean => size >= BYTES_MIN && canHaveVector(path);

/** Those of the files that a change may give a deletion vector, by path. */
export const markableFiles = <Each extends File>(files: readonly Each[]): Record<string, Each> =>
  Object.fromEntries(files.filter(isMarkable).map((file) => [file.path, file]));

export const prefersVector = (file: File, changedRows: number): boolean =>
  changedRows < REWRITE_SHARE * storedRowsOf(file) && deletedRowsOf(file.path) + changedRows < DELETED_SHARE_MAX * storedRowsOf(file);

export const needsRewrite = (file: File): boolean => deletedRowsOf(file.path) > REWRITE_SHARE * storedRowsOf(file);
