import { isBucketName } from '../core/bucket-name.ts';
import { isOwnership } from '../core/bucket-ownership.ts';
import { parseAclHeaders } from '../core/parse-acl.ts';
import { parseBucketTags } from '../core/tags.ts';
import { childOf, textOf, xmlDocument } from '../core/xml.ts';
import { S3Error } from '../error.ts';
import { readXml } from '../http/read-xml.ts';
import type { BucketCall, Operation, ServiceCall } from './operation.ts';
import { readText } from './read-document.ts';

/** S3's CreateBucket. The setting `ownership` decides whether ACLs apply, and `lock` enables Object Lock. */
export const createBucket: Operation<ServiceCall> = async ({ request, store, region }) => {
  const { headers, caller } = request;
  const name = request.bucket!;
  if (!isBucketName(name)) throw new S3Error('InvalidBucketName', undefined, { BucketName: name });
  const acl = parseAclHeaders(headers);
  const isPrivate = headers['x-amz-acl'] === 'private';
  const ownership =
    (headers['x-amz-object-ownership'] as string | undefined) || (isPrivate ? 'BucketOwnerPreferred' : 'BucketOwnerEnforced');
  if (!isOwnership(ownership)) {
    throw new S3Error('InvalidArgument', `Invalid x-amz-object-ownership header: ${ownership}`, { ArgumentName: 'x-amz-object-ownership' });
  }
  if (acl && !isPrivate && ownership === 'BucketOwnerEnforced') throw new S3Error('InvalidBucketAclWithObjectOwnership');
  const text = await readText(request.body);
  const configuration = text === '' ? undefined : readXml(text);
  const location = textOf(configuration, 'LocationConstraint');
  // As in S3, us-east-1 must not be named as a location constraint.
  if (location && (location !== region || location === 'us-east-1')) {
    throw new S3Error('InvalidLocationConstraint', undefined, { LocationConstraint: location });
  }
  const tagging = configuration && childOf(configuration, 'Tags') ? parseBucketTags(configuration) : undefined;
  const hasLock = String(headers['x-amz-bucket-object-lock-enabled']).toLowerCase() === 'true';
  await store.createBucket({
    name,
    owner: caller!.accessKeyId,
    versioning: hasLock ? 'enabled' : 'off',
    settings: { ownership, ...(acl ? { acl } : {}), ...(tagging ? { tagging } : {}), ...(hasLock ? { lock: {} } : {}) },
  });
  return { headers: { location: `/${name}`, 'x-amz-bucket-arn': `arn:aws:s3:::${name}` } };
};

export const deleteBucket: Operation<BucketCall> = async ({ store, bucket }) => {
  await store.removeBucket(bucket.name).catch((error) => {
    if (!(error instanceof S3Error) || error.code !== 'BucketNotEmpty' || bucket.versioning === 'off') throw error;
    // Add a hint, because a versioned bucket may look empty.
    throw new S3Error(error.code, `${error.message} You must delete all versions in the bucket.`, error.details);
  });
  return { status: 204 };
};

export const headBucket: Operation<BucketCall> = async ({ region }) => ({ headers: { 'x-amz-bucket-region': region } });

/** As in S3, us-east-1 is reported as an empty location. */
export const getBucketLocation: Operation<BucketCall> = async ({ region }) => ({
  body: xmlDocument('LocationConstraint', region === 'us-east-1' ? '' : region),
});
