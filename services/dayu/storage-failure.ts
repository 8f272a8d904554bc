import { messageOf } from '../base/errors.ts';
import { DayuError } from './contract.ts';

/** Wraps an error as StorageFailed. `doing`: what failed, as the words after "could not". */
export function storageFailure(error: unknown, doing: string): DayuError {
  return error instanceof DayuError ? error : new DayuError('StorageFailed', `could not ${doing}: ${messageOf(error)}`, { cause: error });
}
