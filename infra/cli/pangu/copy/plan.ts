import { PanguError } from '../../../../services/pangu/contract.ts';

/**
 * The files and directories that `feitian fs put`, `get` or `cp` will copy. Planning first reveals mistakes early and lets progress be measured. As
 * with `cp -r`, a directory is copied into the destination if that exists, and otherwise becomes it. Several sources all go into the destination.
 */
export interface Plan {
  files: FileCopy[];
  directories: string[];
  /** Files that are already known to fail. */
  failed: FailedFile[];
}

export interface FileCopy {
  from: string;
  to: string;
  /** Length of the source when the plan was made. */
  bytes: number;
}

export interface FailedFile {
  path: string;
  why: string;
}

export function emptyPlan(): Plan {
  return { files: [], directories: [], failed: [] };
}

/** Refuses two sources with the same target, because one would silently replace the other. */
export function checkPlan({ files }: Plan): void {
  const from = new Map<string, string>();
  for (const file of files) {
    const other = from.get(file.to);
    if (other !== undefined) throw new PanguError('EEXIST', `${other} and ${file.from} would both become ${file.to}`);
    from.set(file.to, file.from);
  }
}

/** An error that fails only one file, and is reported at the end. Any other error (no space, no server) stops the whole copy. */
export class FileCopyError extends Error {}

const PER_FILE_CODES: ReadonlySet<unknown> = new Set([
  'EACCES',
  'EPERM',
  'ENOENT',
  'EEXIST',
  'EISDIR',
  'ENOTDIR',
  'ELOOP',
  'EINVAL',
  'ENAMETOOLONG',
  'EBUSY',
  'ESTALE',
  'ETXTBSY',
  'EIO',
  'PermissionDenied',
]);

export function isPerFileError(error: unknown): error is Error {
  return error instanceof FileCopyError || (error instanceof Error && PER_FILE_CODES.has((error as NodeJS.ErrnoException).code));
}
