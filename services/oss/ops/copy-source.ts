import { checkReadConditions } from '../core/conditions.ts';
import { parseCopySource } from '../core/copy-source.ts';
import { S3Error } from '../error.ts';
import type { Bucket, ObjectVersion } from '../store-contract.ts';
import { findVersion } from './find-version.ts';
import type { ObjectCall } from './operation.ts';

export interface Source {
  readonly bucket: Bucket;
  readonly version: ObjectVersion;
  /** Response headers that say which version was copied. */
  readonly headers: Readonly<Record<string, string | undefined>>;
}

const PREFIX = 'x-amz-copy-source-';

/** Finds the source object of a copy, named in the header `x-amz-copy-source`, and checks the caller's read access and the preconditions. */
export async function findSource({ request, store, allow }: ObjectCall): Promise<Source> {
  const { headers } = request;
  const named = parseCopySource(String(headers['x-amz-copy-source']));
  const bucket = await store.bucket(named.bucket);
  const owner = headers['x-amz-source-expected-bucket-owner'];
  if (owner !== undefined && owner !== bucket.owner) throw new S3Error('AccessDenied');
  allow(named.versionId === undefined ? 's3:GetObject' : 's3:GetObjectVersion', bucket, named.key);
  const version = await findVersion(store, bucket, named.key, named.versionId);
  checkReadConditions(headers, version, Date.now(), PREFIX);
  return { bucket, version, headers: { [`${PREFIX}version-id`]: bucket.versioning === 'off' ? undefined : version.versionId } };
}
