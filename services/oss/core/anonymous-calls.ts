import { S3Error } from './s3-error.ts';

interface Call {
  readonly method: string;
  readonly bucket?: string | undefined;
  readonly key?: string | undefined;
  readonly query: ReadonlyMap<string, string>;
  readonly isCopy: boolean;
}

/** Refuses an unsigned S3 request if the operation needs a signature, whatever the bucket allows to everyone. */
export function checkAnonymousCall({ method, bucket, key, query, isCopy }: Call): void {
  if (bucket === undefined || (method === 'POST' && query.has('delete'))) throw new S3Error('AccessDenied');
  if (query.has('ownershipControls'))
    throw denied(`s3:${method === 'GET' ? 'Get' : 'Put'}BucketOwnershipControls does not support Anonymous requests!`);
  const createsBucket = method === 'PUT' && key === undefined && query.size === 0;
  if (createsBucket || (method === 'PUT' && query.has('acl')) || (method === 'POST' && query.has('select')))
    throw denied('Anonymous users cannot invoke this API. Please authenticate.');
  if (method === 'POST' && query.has('uploads')) throw denied('Anonymous users cannot initiate multipart uploads. Please authenticate.');
  if (isCopy)
    throw query.has('uploadId') ? new S3Error('AccessDenied') : denied('Anonymous users cannot copy objects. Please authenticate.');
}

const denied = (reason: string): S3Error => new S3Error('AccessDenied', reason);
