import { lockSettingsXml, parseLockSettings } from '../core/lock.ts';
import { xmlDocument } from '../core/xml.ts';
import { S3Error } from '../error.ts';
import { readXml } from '../http/read-xml.ts';
import { lockSettingsOf } from './object-details.ts';
import type { BucketCall, Operation } from './operation.ts';
import { readText } from './read-document.ts';

/** S3's PutObjectLockConfiguration. Also enables Object Lock, which can't be undone. */
export const putObjectLock: Operation<BucketCall> = async ({ request, store, bucket }) => {
  const text = await readText(request.body);
  if (text === '') throw new S3Error('MissingRequestBodyError');
  const lock = parseLockSettings(readXml(text));
  if (bucket.versioning !== 'enabled') {
    throw new S3Error('InvalidBucketState', "Versioning must be 'Enabled' on the bucket to apply a Object Lock configuration");
  }
  await store.changeBucket(bucket.name, { settings: { lock } });
  return {};
};

export const getObjectLock: Operation<BucketCall> = async ({ bucket }) => {
  const lock = lockSettingsOf(bucket);
  if (!lock) throw new S3Error('ObjectLockConfigurationNotFoundError');
  return { body: xmlDocument('ObjectLockConfiguration', lockSettingsXml(lock)) };
};
