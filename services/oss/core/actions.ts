import { matchesWildcards } from './wildcards.ts';

/** The S3 actions that bucket policies can name, without `s3:`. Object actions apply to a bucket's keys, all others to the bucket itself. */
const OBJECT_ACTIONS = [
  'AbortMultipartUpload',
  'BypassGovernanceRetention',
  'DeleteObject',
  'DeleteObjectTagging',
  'DeleteObjectVersion',
  'DeleteObjectVersionTagging',
  'GetObject',
  'GetObjectAcl',
  'GetObjectAttributes',
  'GetObjectLegalHold',
  'GetObjectRetention',
  'GetObjectTagging',
  'GetObjectVersion',
  'GetObjectVersionAttributes',
  'GetObjectVersionTagging',
  'ListMultipartUploadParts',
  'PutObject',
  'PutObjectAcl',
  'PutObjectLegalHold',
  'PutObjectRetention',
  'PutObjectTagging',
  'PutObjectVersionTagging',
  'RestoreObject',
].map((name) => `s3:${name}`);

const LISTINGS = ['ListBucket', 'ListBucketVersions', 'ListBucketMultipartUploads', 'GetBucketLocation'].map((name) => `s3:${name}`);

const SETTINGS = [
  'AccelerateConfiguration',
  'AnalyticsConfiguration',
  'BucketAcl',
  'BucketCORS',
  'BucketLogging',
  'BucketNotification',
  'BucketObjectLockConfiguration',
  'BucketOwnershipControls',
  'BucketPolicy',
  'BucketPublicAccessBlock',
  'BucketRequestPayment',
  'BucketTagging',
  'BucketVersioning',
  'BucketWebsite',
  'EncryptionConfiguration',
  'IntelligentTieringConfiguration',
  'InventoryConfiguration',
  'LifecycleConfiguration',
  'MetricsConfiguration',
  'ReplicationConfiguration',
].flatMap((name) => [`s3:Get${name}`, `s3:Put${name}`]);

const BUCKET_ACTIONS = [
  ...LISTINGS,
  ...SETTINGS,
  's3:CreateBucket',
  's3:DeleteBucket',
  's3:DeleteBucketPolicy',
  's3:DeleteBucketWebsite',
  's3:GetBucketPolicyStatus',
];

export const isObjectAction = (action: string): boolean => OBJECT_ACTIONS.includes(action);

/** Whether a pattern such as `s3:Get*` applies to objects, to buckets, or to both (`any`); undefined if it matches no action. */
export function targetOfPattern(pattern: string): 'any' | 'object' | 'bucket' | undefined {
  if (pattern === 's3:*') return 'any';
  const covers = (action: string): boolean => matchesWildcards(pattern, action);
  if (!pattern.startsWith('s3:')) return undefined;
  return OBJECT_ACTIONS.some(covers) ? 'object' : BUCKET_ACTIONS.some(covers) ? 'bucket' : undefined;
}

/** The operation that an access key's rights (capabilities) must allow for an S3 action. */
export function operationOf(action: string): 'read' | 'write' | 'admin' {
  if (action === 's3:BypassGovernanceRetention') return 'admin';
  if (isObjectAction(action)) return /^s3:(Get|List)/.test(action) ? 'read' : 'write';
  return LISTINGS.includes(action) ? 'read' : 'admin';
}
