import type { FileStat, GlobOptions } from '../pangu/contract.ts';

export interface FoundFile extends Pick<FileStat, 'path' | 'type' | 'size' | 'modifiedAtMs'> {
  /** The `ctime` of a file outside Pangu. Unlike `modifiedAtMs`, it can't be preserved by `cp -p` or `rsync`. */
  changedAtMs?: number;
}

/** Finds the files that a job names. Pangu's client does it for `pangu://`, and `SharedFiles` for `file://`. Both fail with Pangu's error codes. */
export interface FileFinder<Found extends FoundFile = FoundFile> {
  stat(path: string): Promise<Found>;
  glob(pattern: string): Promise<Found[]>;
}

/** A finder that also shows what lies beside the matches. */
export interface FileLister<Found extends FoundFile = FoundFile> extends FileFinder<Found> {
  glob(pattern: string, options?: Pick<GlobOptions, 'onListed'>): Promise<Found[]>;
  readdir(path: string): AsyncIterable<{ path: string }>;
}

/** The activities' interface to `file://` paths: directories outside Pangu that all nodes see, such as a network mount. */
export interface SharedStore extends FileLister {
  /** A job that copies files to `directory` stages them in a private subdirectory. `beginCopies` creates it (idempotent); `endCopies` removes it. */
  beginCopies(directory: string, runId: string): Promise<void>;
  endCopies(directory: string, runId: string): Promise<void>;
}

/** The version of a file outside Pangu, which changes when the file is modified. The version of a file in Pangu is its id. */
export const versionOf = ({ size, modifiedAtMs }: FoundFile): string => `${size} ${modifiedAtMs}`;
