import type { FileStat, GlobOptions } from '../pangu/contract.ts';

import { isObjectPath } from './core/object-path.ts';
import { isSharedDirectoryPath } from './core/shared-path.ts';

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

const STORED_AT = ' stored at ';

/**
 * The version of a file that is stored in Pangu under another path than its plan gives it. A node of an earlier release finds no file with this
 * version, and fails.
 */
export const unpublishedVersion = (id: string, storedAt: string): string => `${id}${STORED_AT}${storedAt}`;

/** Where a file of a plan is stored. */
export const storedPathOf = (path: string, version = ''): string => parseUnpublishedVersion(path, version)?.storedAt ?? path;

/** Undefined for any other version than an `unpublishedVersion`. An outside server chooses the versions of its objects, so those never count. */
export function parseUnpublishedVersion(path: string, version: string): { id: string; storedAt: string } | undefined {
  if (isObjectPath(path) || isSharedDirectoryPath(path)) return undefined;
  const at = version.indexOf(STORED_AT);
  return at < 0 ? undefined : { id: version.slice(0, at), storedAt: version.slice(at + STORED_AT.length) };
}
