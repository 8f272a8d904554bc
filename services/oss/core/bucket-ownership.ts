/** S3 Object Ownership: who owns objects that others write into a bucket. `BucketOwnerEnforced`: the bucket's owner, and ACLs are disabled. */
const OWNERSHIPS = ['BucketOwnerEnforced', 'BucketOwnerPreferred', 'ObjectWriter'] as const;
export type Ownership = (typeof OWNERSHIPS)[number];

export const isOwnership = (text: string | undefined): text is Ownership => OWNERSHIPS.includes(text as Ownership);

/** Whether a bucket with this setting has an access control list. Without a setting it has none. */
export const allowsAcl = (ownership: unknown): boolean => ownership !== undefined && ownership !== 'BucketOwnerEnforced';
