import { S3Error } from '../core/s3-error.ts';
import type { ObjectStore, Upload } from '../store-contract.ts';

/** Aborts a multipart upload, unless its client has ended it since it was listed. */
export async function endUpload(store: Pick<ObjectStore, 'abortUpload'>, upload: Upload): Promise<void> {
  await store.abortUpload(upload).catch((error) => {
    if (!(error instanceof S3Error && error.code === 'NoSuchUpload')) throw error;
  });
}
