import { S3Error } from '../error.ts';
import type { ObjectCall, Operation } from './operation.ts';

/** S3's AbortMultipartUpload. */
export const abortUpload: Operation<ObjectCall> = async ({ request, store, bucket, key }) => {
  const upload = await store.upload(bucket.name, key, request.query.get('uploadId')!);
  const expected = Date.parse(String(request.headers['x-amz-if-match-initiated-time']));
  // As a precondition, a date in the future is ignored.
  if (expected <= Date.now() && Math.floor(expected / 1000) !== Math.floor(upload.startedAtMs / 1000)) {
    throw new S3Error('PreconditionFailed', undefined, { Condition: 'If-Match-Initiated-Time' });
  }
  await store.abortUpload(upload);
  return { status: 204 };
};
