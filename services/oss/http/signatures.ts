import { SignatureError } from '../../access-keys/client.ts';
import { S3Error } from '../core/s3-error.ts';

/** The service name in a signature's credential scope. */
export const SIGNED_SERVICE = 's3';

/** Rethrows an error, converting a SignatureError to an S3Error. */
export function rethrowAsS3Error(error: unknown): never {
  throw error instanceof SignatureError ? new S3Error(error.code, error.problem, error.details) : error;
}
