import { FeitianError } from '../base/errors.ts';

export const BACKUP_CODES = [
  'NotStored', // the store has no such file
  'Damaged', // a stored file does not match its manifest
  'BadStore', // the address or the contents of a store are not valid
  'PlaceFailed', // the store is full, read-only, missing or unreachable; an operator can fix that
] as const;
export type BackupCode = (typeof BACKUP_CODES)[number];

export class BackupError extends FeitianError<BackupCode> {
  static readonly codes = BACKUP_CODES;
}
