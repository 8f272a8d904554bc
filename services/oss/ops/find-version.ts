import { S3Error } from '../error.ts';
import type { Bucket, ObjectStore, ObjectVersion } from '../store-contract.ts';

export function checkVersionId(id: string): void {
  if (/^[0-9A-Za-z]+$/.test(id)) return;
  throw new S3Error('InvalidArgument', 'Invalid version id specified', { ArgumentName: 'versionId', ArgumentValue: id });
}

/** The requested version of an object, or else the latest. Throws for a delete marker, which has no content. */
export async function findVersion(
  store: Pick<ObjectStore, 'find'>,
  bucket: Bucket,
  key: string,
  versionId?: string,
): Promise<ObjectVersion> {
  if (!versionId) {
    const latest = await store.find(bucket.name, key);
    if (latest && !latest.isDeleteMarker) return latest;
    throw new S3Error('NoSuchKey', undefined, { Key: key }, latest ? markerHeaders(latest) : undefined);
  }
  checkVersionId(versionId);
  const version = await store.find(bucket.name, key, versionId);
  if (!version) throw new S3Error('NoSuchVersion', undefined, { Key: key, VersionId: versionId });
  if (version.isDeleteMarker) throw new S3Error('MethodNotAllowed', undefined, {}, { ...markerHeaders(version), allow: 'DELETE' });
  return version;
}

const markerHeaders = ({ versionId }: ObjectVersion): Record<string, string> => ({
  'x-amz-delete-marker': 'true',
  'x-amz-version-id': versionId,
});
