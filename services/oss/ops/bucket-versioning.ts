/** S3's PutBucketVersioning and GetBucketVersioning. A bucket that never had versioning reports no status. */
import { textOf, xmlDocument, xmlText } from '../core/xml.ts';
import { S3Error } from '../error.ts';
import type { Versioning } from '../store-contract.ts';
import { lockSettingsOf } from './object-details.ts';
import type { BucketCall, Operation } from './operation.ts';
import { readDocument } from './read-document.ts';

const STATES: Readonly<Record<string, Versioning>> = { Enabled: 'enabled', Suspended: 'suspended' };

export const putBucketVersioning: Operation<BucketCall> = async ({ request, store, bucket }) => {
  const versioning = STATES[textOf(await readDocument(request.body), 'Status') ?? ''];
  if (!versioning) throw new S3Error('MalformedXML');
  if (versioning === 'suspended' && lockSettingsOf(bucket)) {
    throw new S3Error(
      'InvalidBucketState',
      'An Object Lock configuration is present on this bucket, so the versioning state cannot be changed.',
    );
  }
  await store.changeBucket(bucket.name, { versioning });
  return {};
};

export const getBucketVersioning: Operation<BucketCall> = async ({ bucket }) => {
  const status = Object.keys(STATES).find((name) => STATES[name] === bucket.versioning);
  return { body: xmlDocument('VersioningConfiguration', xmlText('Status', status)) };
};
