import { ApplicationFailure, CancelledFailure } from '@temporalio/activity';
import { BackupError, isWrongLocation } from '../../services/backup/client.ts';
import { FIXABLE } from '../../services/backup/contract.ts';
import { reasonOf } from '../../services/base/errors.ts';

/**
 * Converts a backup activity's error to a non-retryable failure, so that the workflow sees it at once instead of Temporal retrying silently. The
 * workflow shows the reason, and retries if the type is FIXABLE (an operator can fix it), as for `PlaceFailed` (store full or unreachable).
 */
export function explainBackup(error: unknown): unknown {
  if (error instanceof ApplicationFailure || error instanceof CancelledFailure) return error;
  const isPermanent = error instanceof BackupError && error.code !== 'PlaceFailed';
  const message = reasonOf(error);
  return ApplicationFailure.create({ nonRetryable: true, type: isPermanent ? error.code : FIXABLE, message, cause: error as Error });
}

/** Like `explainBackup`, for the first step: nothing is saved yet, so a destination that looks wrong fails the backup without retries. */
export function explainBegin(error: unknown): unknown {
  const isWrong = error instanceof BackupError && error.code === 'PlaceFailed' && isWrongLocation(error);
  return explainBackup(isWrong ? new BackupError('BadStore', error.reason, { cause: error }) : error);
}
