import { messageOf } from '../base/errors.ts';
import { BackupError } from './errors.ts';

const REASONS: Readonly<Record<string, string>> = {
  ENOSPC: 'the disk is full',
  EDQUOT: 'the disk quota is used up',
  EROFS: 'the disk is read-only',
  EACCES: 'the user of this process has no access',
  EPERM: 'the user of this process has no access',
  ENOENT: 'the directory no longer exists. Is its disk mounted?',
  ENOTDIR: 'it is not a directory',
  EFBIG: 'its file system does not take files of this size',
};

/** Converts an OS error from a backup directory to a PlaceFailed error (the store is unavailable until an operator fixes it) with a reason. */
export function storeFailure(location: string, cause: unknown): BackupError {
  if (cause instanceof BackupError) return cause;
  const reason = REASONS[(cause as NodeJS.ErrnoException).code ?? ''];
  return new BackupError('PlaceFailed', `${location}: ${reason === undefined ? messageOf(cause) : `${reason} (${messageOf(cause)})`}`, {
    cause,
  });
}

/** Whether the error suggests that the backup directory is the wrong one, rather than a temporary problem. */
export function isWrongLocation({ cause }: BackupError): boolean {
  return ['EACCES', 'EPERM', 'EROFS', 'ENOTDIR'].includes((cause as NodeJS.ErrnoException | undefined)?.code ?? '');
}
