import { checkKey, createKey, grantToOwner, keys, revokeKey } from '../../access-keys/client.ts';
import { AccessKeyError } from '../../access-keys/contract.ts';
import { type AuditLog, callerActor } from '../../audit/contract.ts';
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
export function adminHandlers(context: AdminContext, audit?: AuditLog): ServiceHandlers<typeof ossService> {
  const guarded = unavailableWhile(isDatabaseUnavailable, 'Postgres');
  const handle =
    <Request, Reply>(op: (context: AdminContext, request: Request, caller: Caller) => Promise<Reply>) =>
    (request: Request, { caller }: CallContext) =>
      guarded((received: Request) => op(context, received, caller).catch(rethrow))(request);
  /** Records which access key a call has changed. The guard can't, because a key is no resource. */
  const changeKey =
    <Request extends object, Reply extends object>(
      name: string,
      op: (context: AdminContext, request: Request, caller: Caller) => Promise<Reply>,
    ) =>
    async (request: Request, call: CallContext): Promise<Reply> => {
      const reply = await handle(op)(request, call);
      const { accessKeyId }: { accessKeyId?: string } = { ...request, ...reply };
      audit?.record('rpc', callerActor(call.caller, call.peer), { action: `oss.${name}`, resource: accessKeyId });
      return reply;
    };
  return {
    buckets: handle(buckets),
    createBucket: handle(createBucket),
    removeBucket: handle(removeBucket),
    setQuota: handle(setQuota),
    createKey: changeKey('createKey', createKey),
    grantToOwner: changeKey('grantToOwner', grantToOwner),
    keys: handle(keys),
    narrowKey: changeKey('narrowKey', narrowKey),
    revokeKey: changeKey('revokeKey', revokeKey),
    checkKey: handle(checkKey),
  };
}

function rethrow(error: unknown): never {
  if (error instanceof AccessKeyError) throw new OssError(error.code, error.reason, { cause: error });
  const [code, message] = (error instanceof S3Error && STORE_ERRORS[error.code]) || [];
  if (!code) throw error;
  throw new OssError(code, message!((error as S3Error).details.BucketName ?? ''), { cause: error });
}
