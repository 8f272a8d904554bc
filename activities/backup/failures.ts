import { ApplicationFailure, CancelledFailure } from '@temporalio/activity';
import { BackupError, isWrongPlace } from '../../services/backup/client.ts';
import { MENDABLE } from '../../services/backup/contract.ts';
import { reasonOf } from '../../services/base/errors.ts';

/**
 * Makes a failure that the workflow hears of at once, while Temporal would repeat the activity in silence. The workflow tells people the reason. It tries again
 * unless that is useless, for example because the directory contains other data.
 */
export function explainBackup(error: unknown): unknown {
  if (error instanceof ApplicationFailure || error instanceof CancelledFailure) return error;
  const isFinal = error instanceof BackupError && error.code !== 'PlaceFailed';
  const message = reasonOf(error);
  return ApplicationFailure.create({ nonRetryable: true, type: isFinal ? error.code : MENDABLE, message, cause: error as Error });
}

/** For the first step: nothing is saved yet, so a place that looks wrong ends the backup. Whoever started it can name another one. */
export function explainBegin(error: unknown): unknown {
  const isWrong = error instanceof BackupError && error.code === 'PlaceFailed' && isWrongPlace(error);
  return explainBackup(isWrong ? new BackupError('BadStore', error.reason, { cause: error }) : error);
}
