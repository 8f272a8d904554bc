import { callerMay } from '../../kuafu/guard-contract.ts';
import { resourceOf } from '../../kuafu/resource-contract.ts';
import { bucketsWithUsage } from '../bucket-usage.ts';
import { OSS_SERVICE, OssError } from '../contract.ts';
import { isBucketName } from '../core/bucket-name.ts';
import type { AdminContext, Caller, Reply, Request } from './context.ts';

/** Refuses a bucket with unfinished uploads. S3 clients may remove such a bucket, but the command line asks for `--force`. */
export async function removeBucket({ store }: AdminContext, { bucket }: Request<'removeBucket'>): Promise<Reply<'removeBucket'>> {
  const [upload] = (await store.uploads(bucket, { max: 1 })).uploads;
  if (upload) throw new OssError('BucketNotEmpty', `${bucket} has an unfinished upload of ${upload.key}; --force ends it`);
  await store.removeBucket(bucket);
  return {};
}

export async function createBucket(
  { store }: AdminContext,
  { bucket }: Request<'createBucket'>,
  { name: owner }: Caller,
): Promise<Reply<'createBucket'>> {
  if (!isBucketName(bucket))
    throw new OssError('InvalidName', `${bucket} is not a bucket name: use 3 to 63 lower-case letters, digits, dashes and dots`);
  await store.createBucket({ name: bucket, owner, settings: {} });
  return {};
}

export async function setQuota({ store, log }: AdminContext, { bucket, ...limits }: Request<'setQuota'>): Promise<Reply<'setQuota'>> {
  const { bytesMax, objectsMax } = limits;
  await store.changeBucket(bucket, {
    ...(bytesMax === undefined ? {} : { bytesMax }),
    ...(objectsMax === undefined ? {} : { objectsMax }),
  });
  log.info({ bucket, ...limits }, 'oss.quota_set');
  return {};
}

export async function buckets({ db, cluster }: AdminContext, _request: object, caller: Caller): Promise<Reply<'buckets'>> {
  const all = await bucketsWithUsage(db);
  return { buckets: all.filter(({ name }) => callerMay(caller, 'read', resourceOf(OSS_SERVICE, cluster, name))) };
}
