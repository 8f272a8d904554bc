/**
 * Access control lists (ACLs) of buckets. An ACL covers all objects of its bucket, and counts only if the bucket's ownership setting enables ACLs.
 * The owner always has full control, so no ACL lists the owner. Bucket policies can do the same and more.
 */
export type Permission = 'FULL_CONTROL' | 'READ' | 'WRITE' | 'READ_ACP' | 'WRITE_ACP';

export interface Grant {
  /** An access key id, or `EVERYONE`. */
  readonly grantee: string;
  readonly permission: Permission;
}

/** The grantee that matches all requests, including anonymous ones. */
export const EVERYONE = 'all-users';
/** The grantee URI that S3 clients use for everyone. */
export const EVERYONE_URI = 'http://acs.amazonaws.com/groups/global/AllUsers';

const ACTIONS: Readonly<Record<Exclude<Permission, 'FULL_CONTROL'>, readonly string[]>> = {
  READ: [
    's3:ListBucket',
    's3:ListBucketVersions',
    's3:ListBucketMultipartUploads',
    's3:GetBucketVersioning',
    's3:GetObject',
    's3:GetObjectVersion',
    's3:GetObjectAttributes',
    's3:GetObjectVersionAttributes',
  ],
  WRITE: ['s3:PutObject', 's3:DeleteObject', 's3:DeleteObjectVersion'],
  READ_ACP: ['s3:GetBucketAcl'],
  WRITE_ACP: ['s3:PutBucketAcl'],
};
const ALL = Object.values(ACTIONS).flat();

export const isPermission = (text: string | undefined): text is Permission =>
  text === 'FULL_CONTROL' || (text !== undefined && Object.hasOwn(ACTIONS, text));

export const isGranted = (grants: readonly Grant[], grantee: string | undefined, action: string): boolean =>
  grants.some(
    (grant) =>
      (grant.grantee === EVERYONE || grant.grantee === grantee) &&
      (grant.permission === 'FULL_CONTROL' ? ALL : ACTIONS[grant.permission]).includes(action),
  );

const read: Grant = { grantee: EVERYONE, permission: 'READ' };

/** Values of the header `x-amz-acl`. The last two are meant for objects; S3 ignores them for a bucket. */
export const CANNED_ACLS: ReadonlyMap<string, readonly Grant[]> = new Map([
  ['private', []],
  ['public-read', [read]],
  ['public-read-write', [read, { grantee: EVERYONE, permission: 'WRITE' }]],
  ['bucket-owner-read', []],
  ['bucket-owner-full-control', []],
]);
