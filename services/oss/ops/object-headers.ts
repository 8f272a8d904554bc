import { checksumHeader } from '../core/checksum-headers.ts';
import type { Bucket, Checksum, ObjectVersion } from '../store-contract.ts';

type Headers = Record<string, string | undefined>;

/** Response headers that describe an object, for GET and HEAD. */
export function objectHeaders(bucket: Bucket, { versionId, etag, modifiedAtMs, details }: ObjectVersion): Headers {
  const headers: Headers = {
    etag: `"${etag}"`,
    'last-modified': new Date(modifiedAtMs).toUTCString(),
    'accept-ranges': 'bytes',
    'x-amz-storage-class': 'STANDARD',
    ...details.headers,
  };
  for (const name in details.metadata) headers[`x-amz-meta-${name}`] = details.metadata[name]!;
  if (bucket.versioning !== 'off') headers['x-amz-version-id'] = versionId;
  const tags = details.tags ? Object.keys(details.tags).length : 0;
  if (tags > 0) headers['x-amz-tagging-count'] = `${tags}`;
  if (details.retention) {
    headers['x-amz-object-lock-mode'] = details.retention.mode;
    headers['x-amz-object-lock-retain-until-date'] = new Date(details.retention.untilMs).toISOString();
  }
  if (details.legalHold !== undefined) headers['x-amz-object-lock-legal-hold'] = details.legalHold ? 'ON' : 'OFF';
  return headers;
}

export const checksumHeaders = (checksum: Checksum | undefined): Headers =>
  checksum ? { [checksumHeader(checksum.algorithm)]: checksum.value, 'x-amz-checksum-type': checksum.type } : {};

/** The version id to report for a newly written object; none unless versioning is enabled. */
export const newVersionId = (bucket: Bucket, { versionId }: ObjectVersion): string | undefined =>
  bucket.versioning === 'enabled' ? versionId : undefined;
