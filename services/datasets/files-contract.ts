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

/** The activities' interface to the directories that all nodes share. */
export interface SharedStore extends FileFinder {
  /** Creates a job's private staging directory below a copy destination. Idempotent. */
  beginCopies(directory: string, runId: string): Promise<void>;
  endCopies(directory: string, runId: string): Promise<void>;
}

/** The version of a file outside Pangu, which changes when the file is modified. The version of a file in Pangu is its id. */
export const versionOf = ({ size, modifiedAtMs }: FoundFile): string => `${size} ${modifiedAtMs}`;
