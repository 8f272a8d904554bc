import { checkRetentionChange, parseRetention } from '../core/lock.ts';
import { xmlDocument, xmlText } from '../core/xml.ts';
import { S3Error } from '../error.ts';
import { bypassesGovernance } from './delete-object.ts';
import { findVersion } from './find-version.ts';
import { lockSettingsOf } from './object-details.ts';
import type { ObjectCall, Operation } from './operation.ts';
import { readDocument } from './read-document.ts';

/** S3's PutObjectRetention: protects a version from deletion until a date (Object Lock). `details` is the version's metadata. */
export const putObjectRetention: Operation<ObjectCall> = async (call) => {
  const { request, store, bucket, key } = call;
  const nowMs = Date.now();
  const retention = parseRetention(await readDocument(request.body), nowMs);
  const { versionId } = await findVersion(store, bucket, key, request.query.get('versionId'));
  checkLockable(call);
  await store.changeDetails(bucket.name, key, versionId, ({ details }) => {
    checkRetentionChange(details.retention, retention, nowMs, () => bypassesGovernance(call, key));
    return { ...details, retention };
  });
  return {};
};

export const getObjectRetention: Operation<ObjectCall> = async (call) => {
  const { request, store, bucket, key } = call;
  const { retention } = (await findVersion(store, bucket, key, request.query.get('versionId'))).details;
  checkLockable(call);
  if (!retention) throw new S3Error('NoSuchObjectLockConfiguration');
  const until = new Date(retention.untilMs).toISOString();
  return { body: xmlDocument('Retention', xmlText('Mode', retention.mode), xmlText('RetainUntilDate', until)) };
};

export function checkLockable({ bucket }: ObjectCall): void {
  if (!lockSettingsOf(bucket)) throw new S3Error('InvalidRequest', 'Bucket is missing Object Lock Configuration');
}
