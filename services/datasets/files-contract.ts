import type { FileStat } from '../pangu/contract.ts';

export interface FoundFile extends Pick<FileStat, 'path' | 'type' | 'size' | 'modifiedAtMs'> {
  /** The `ctime` of a file outside Pangu. Unlike `modifiedAtMs`, `cp -p` and `rsync` can't preserve it. */
  changedAtMs?: number;
}

/** Finds the files that a job names. Pangu's client does it for `pangu://`, and `SharedFiles` for `file://`. Both fail with Pangu's codes. */
export interface FileFinder<Found extends FoundFile = FoundFile> {
  stat(path: string): Promise<Found>;
  glob(pattern: string): Promise<Found[]>;
}

/** Directories that all nodes see, as activities use them. */
export interface SharedStore extends FileFinder {
  /** Makes the private directory of a job below a directory to which it copies. Idempotent. */
  beginCopies(directory: string, runId: string): Promise<void>;
  endCopies(directory: string, runId: string): Promise<void>;
}

/** Tells contents of a file outside Pangu apart: another version means that it was changed. The version of a file in Pangu is its id. */
export const versionOf = ({ size, modifiedAtMs }: FoundFile): string => `${size} ${modifiedAtMs}`;
