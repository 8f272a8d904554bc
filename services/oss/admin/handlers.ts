import { checkKey, createKey, keys, revokeKey } from '../../access-keys/client.ts';
import { AccessKeyError } from '../../access-keys/contract.ts';
import { isDatabaseUnavailable } from '../../base/database.ts';
import type { CallContext, ServiceHandlers } from '../../kuafu/contract.ts';
import { unavailableWhile } from '../../kuafu/server.ts';
import { type OssCode, OssError, type ossService } from '../contract.ts';
import { S3Error } from '../error.ts';
import { buckets, createBucket, removeBucket, setQuota } from './buckets.ts';
import type { AdminContext, Caller } from './context.ts';
import { narrowKey } from './narrow-key.ts';

/** Translates the store's S3 errors to those of the administration service. */
const STORE_ERRORS: Partial<Record<S3Error['code'], readonly [OssCode, (bucket: string) => string]>> = {
  NoSuchBucket: ['NoSuchBucket', (bucket) => `there is no bucket ${bucket}`],
  BucketAlreadyExists: ['BucketExists', (bucket) => `there is a bucket ${bucket} already`],
  BucketAlreadyOwnedByYou: ['BucketExists', (bucket) => `there is a bucket ${bucket} already`],
  BucketNotEmpty: ['BucketNotEmpty', (bucket) => `${bucket} still has objects, or old versions of them; --force removes all`],
};

/** RPC handlers that manage buckets and access keys. `narrowKey` reduces a key's rights. `guarded` reports a Postgres outage as `Unavailable`. */
export function adminHandlers(context: AdminContext): ServiceHandlers<typeof ossService> {
  const guarded = unavailableWhile(isDatabaseUnavailable, 'Postgres');
  const handle =
    <Request, Reply>(op: (context: AdminContext, request: Request, caller: Caller) => Promise<Reply>) =>
    (request: Request, { caller }: CallContext) =>
      guarded((received: Request) => op(context, received, caller).catch(rethrow))(request);
  return {
    buckets: handle(buckets),
    createBucket: handle(createBucket),
    removeBucket: handle(removeBucket),
    setQuota: handle(setQuota),
    createKey: handle(createKey),
    keys: handle(keys),
    narrowKey: handle(narrowKey),
    revokeKey: handle(revokeKey),
    checkKey: handle(checkKey),
  };
}

function rethrow(error: unknown): never {
  if (error instanceof AccessKeyError) throw new OssError(error.code, error.reason, { cause: error });
  const [code, message] = (error instanceof S3Error && STORE_ERRORS[error.code]) || [];
  if (!code) throw error;
  throw new OssError(code, message!((error as S3Error).details.BucketName ?? ''), { cause: error });
}
