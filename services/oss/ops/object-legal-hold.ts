import { textOf, xmlDocument, xmlText } from '../core/xml.ts';
import { S3Error } from '../error.ts';
import { findVersion } from './find-version.ts';
import { checkLockable } from './object-retention.ts';
import type { ObjectCall, Operation } from './operation.ts';
import { readDocument } from './read-document.ts';

/** S3's PutObjectLegalHold. A hold protects a version from deletion until it is lifted. `checkLockable` throws unless the bucket has Object Lock. */
export const putObjectLegalHold: Operation<ObjectCall> = async (call) => {
  const { request, store, bucket, key } = call;
  const status = textOf(await readDocument(request.body), 'Status');
  if (status !== 'ON' && status !== 'OFF') throw new S3Error('MalformedXML');
  const { versionId } = await findVersion(store, bucket, key, request.query.get('versionId'));
  checkLockable(call);
  await store.changeDetails(bucket.name, key, versionId, ({ details }) => ({ ...details, legalHold: status === 'ON' }));
  return {};
};

export const getObjectLegalHold: Operation<ObjectCall> = async (call) => {
  const { request, store, bucket, key } = call;
  const { legalHold } = (await findVersion(store, bucket, key, request.query.get('versionId'))).details;
  checkLockable(call);
  if (legalHold === undefined) throw new S3Error('NoSuchObjectLockConfiguration');
  return { body: xmlDocument('LegalHold', xmlText('Status', legalHold ? 'ON' : 'OFF')) };
};
