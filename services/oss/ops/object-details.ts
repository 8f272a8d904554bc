import { defaultRetention, type LockSettings, parseLockHeaders } from '../core/lock.ts';
import { parseTagHeader } from '../core/tags.ts';
import { S3Error } from '../error.ts';
import type { Incoming } from '../http/request.ts';
import type { Bucket, ObjectDetails } from '../store-contract.ts';
import type { ObjectCall } from './operation.ts';

const STORED = ['cache-control', 'content-disposition', 'content-encoding', 'content-language', 'content-type', 'expires'] as const;
export const REDIRECT_HEADER = 'x-amz-website-redirect-location';
const DEFAULT_TYPE = 'binary/octet-stream';
/** Some clients show objects like `photos/` as directories. */
const DIRECTORY_TYPE = 'application/x-directory';

/** Refused instead of ignored, because clients rely on their effect. */
const UNSUPPORTED = [
  'x-amz-write-offset-bytes',
  'x-amz-server-side-encryption',
  'x-amz-server-side-encryption-customer-algorithm',
] as const;

/** Canned ACLs that grant rights only to the owner. */
const PRIVATE = ['private', 'bucket-owner-read', 'bucket-owner-full-control'];

const METADATA = 'x-amz-meta-';
const METADATA_BYTES_MAX = 2048;

/** Reads what is stored with an object from its upload request: headers, metadata, tags and lock. `allow` throws without permission. */
export function readObjectDetails(call: ObjectCall, nowMs: number): ObjectDetails {
  const { request, bucket, key } = call;
  checkAcl(call);
  const tagging = request.headers['x-amz-tagging'] as string | undefined;
  if (tagging) call.allow('s3:PutObjectTagging', bucket, key);
  return {
    headers: readHeaders(request),
    metadata: readMetadata(request.message.rawHeaders),
    ...(tagging ? { tags: parseTagHeader(tagging) } : {}),
    ...readLock(call, nowMs),
  };
}

/** Objects have no ACLs, so an ACL that would have an effect is refused: the client must not believe that it has published the object. */
export function checkAcl({ request: { headers }, bucket, key, isPublic }: ObjectCall): void {
  // In a form upload (POST), the field is called `acl`.
  const acl = (headers['x-amz-acl'] ?? headers.acl ?? 'private') as string;
  const grants = Object.keys(headers).some((name) => name.startsWith('x-amz-grant-'));
  if (!grants && (PRIVATE.includes(acl) || (acl === 'public-read' && isPublic(bucket, key)))) return;
  throw new S3Error(
    'AccessControlListNotSupported',
    'Objects have no access control lists of their own. Let others read them with a policy of the bucket.',
  );
}

export function readHeaders({ headers, key }: Incoming): Record<string, string> {
  refuseUnsupported(headers);
  const stored: Record<string, string> = {};
  for (const name of STORED) {
    const value = headers[name];
    if (value) stored[name] = value;
  }
  stored['content-type'] ??= key?.endsWith('/') ? DIRECTORY_TYPE : DEFAULT_TYPE;
  const encoding = stored['content-encoding'];
  if (encoding?.includes('aws-chunked')) {
    // `aws-chunked` describes the transfer, not the object.
    const rest = encoding.split(',').filter((each) => each.trim() !== 'aws-chunked');
    if (rest.length > 0) stored['content-encoding'] = rest.join(',').trim();
    else delete stored['content-encoding'];
  }
  const redirect = headers[REDIRECT_HEADER] as string | undefined;
  if (redirect) {
    if (!/^(\/|https?:\/\/)/.test(redirect)) throw new S3Error('InvalidRedirectLocation');
    stored[REDIRECT_HEADER] = redirect;
  }
  return stored;
}

function refuseUnsupported(headers: Incoming['headers']): void {
  const storageClass = headers['x-amz-storage-class'];
  const header =
    storageClass !== undefined && storageClass !== 'STANDARD'
      ? 'x-amz-storage-class'
      : UNSUPPORTED.find((name) => headers[name] !== undefined);
  if (header !== undefined) throw new S3Error('NotImplemented', undefined, { Header: header });
}

/** Reads `x-amz-meta-*` from the raw headers, because Node would add a space between repeated values. */
export function readMetadata(raw: readonly string[]): Record<string, string> | undefined {
  let metadata: Record<string, string> | undefined;
  let size = 0;
  for (let i = 0; i < raw.length; i += 2) {
    if (raw[i]!.length <= METADATA.length) continue;
    const header = raw[i]!.toLowerCase();
    if (!header.startsWith(METADATA)) continue;
    const name = header.slice(METADATA.length);
    const value = raw[i + 1]!;
    metadata ??= {};
    const before = Object.hasOwn(metadata, name) ? metadata[name] : undefined;
    size += value.length + (before === undefined ? name.length : 1);
    metadata[name] = before === undefined ? value : `${before},${value}`;
  }
  if (size > METADATA_BYTES_MAX) {
    throw new S3Error('MetadataTooLarge', undefined, { Size: `${size}`, MaxSizeAllowed: `${METADATA_BYTES_MAX}` });
  }
  return metadata;
}

export const lockSettingsOf = (bucket: Bucket): LockSettings | undefined => bucket.settings.lock as LockSettings | undefined;

export function readLock({ request, bucket, key, allow }: ObjectCall, nowMs: number): Pick<ObjectDetails, 'retention' | 'legalHold'> {
  const lock = parseLockHeaders(request.headers, nowMs);
  const settings = lockSettingsOf(bucket);
  if (!settings) {
    if (lock.retention || lock.legalHold !== undefined) throw new S3Error('InvalidRequest', 'Bucket is missing ObjectLockConfiguration');
    return lock;
  }
  if (lock.retention) allow('s3:PutObjectRetention', bucket, key);
  if (lock.legalHold !== undefined) allow('s3:PutObjectLegalHold', bucket, key);
  const retention = lock.retention ?? defaultRetention(settings, nowMs);
  return retention ? { ...lock, retention } : lock;
}
