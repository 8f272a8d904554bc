import { FeitianError, messageOf } from '../../base/errors.ts';
import { DatasetError } from '../contract.ts';

/** Wraps an error of Pangu or Kuafu as `StorageFailed`. A DatasetError is returned unchanged. */
export function readFailure(error: unknown, what: string, details = {}): DatasetError {
  if (error instanceof DatasetError) return error;
  return new DatasetError('StorageFailed', `could not read ${what}: ${messageOf(error)}`, { cause: error, details });
}

/** Distinguishes input that does not exist from input that cannot be read at present. */
export function inputFailure(error: unknown, path: string): DatasetError {
  const missing = error instanceof FeitianError && ['ENOENT', 'ENOTDIR', 'EISDIR', 'EINVAL', 'ENAMETOOLONG'].includes(error.code);
  return missing
    ? new DatasetError('InputNotFound', `${path}: ${messageOf(error)}`, { cause: error, details: { path } })
    : readFailure(error, path, { path });
}
