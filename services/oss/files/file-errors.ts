import { S3Error } from '../core/s3-error.ts';
import { OssFilesError } from '../files-contract.ts';

const CODES = { NoSuchBucket: 'NoSuchBucket', BucketNotEmpty: 'ObjectExists', QuotaExceeded: 'QuotaExceeded' } as const;

/** Converts the S3 errors in `CODES` to those of the service `oss-files`. */
export async function withFileErrors<T>(work: () => Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (error) {
    const code = error instanceof S3Error ? CODES[error.code as keyof typeof CODES] : undefined;
    throw code ? new OssFilesError(code, (error as Error).message, { cause: error }) : error;
  }
}
