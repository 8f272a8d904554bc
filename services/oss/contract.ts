import { z } from 'zod';
import {
  ACCESS_KEY_CODES,
  accessKeySchema,
  keyOwnerSchema,
  keyPairSchema,
  ownerGrantSchema,
  rightsSchema,
} from '../access-keys/contract.ts';
import { FeitianError } from '../base/errors.ts';
import { defineService, idempotentMethod, method } from '../kuafu/contract.ts';
import { resourceOf } from '../kuafu/resource-contract.ts';

export { type AccessKey, type KeyPair, keyPairSchema } from '../access-keys/contract.ts';

/**
 * The administration of object storage: access keys, and buckets with their quotas. Objects themselves are only reached through S3.
 *
 * The rights of access keys are on `oss://<cluster>/<bucket>/<key>`. Creating, narrowing or revoking a key needs `admin` on these resources.
 */
export const OSS_CODES = [
  ...ACCESS_KEY_CODES, // InvalidName also applies to buckets
  'NoSuchBucket',
  'BucketExists',
  'BucketNotEmpty',
] as const;
export type OssCode = (typeof OSS_CODES)[number];

export class OssError extends FeitianError<OssCode> {
  static readonly codes = OSS_CODES;
}

export const OSS_SERVICE = 'oss';

const bucketName = z.string().min(1).max(63);
/** Null: no limit. */
const limit = z.int().min(0).nullable();

export const bucketSchema = z.object({
  name: z.string(),
  owner: z.string(),
  createdAtMs: z.number(),
  versioning: z.enum(['off', 'enabled', 'suspended']),
  /** `objects` and `bytes` count all versions of the objects. */
  objects: z.number(),
  bytes: z.number(),
  objectsMax: limit,
  bytesMax: limit,
});
export type BucketUsage = z.output<typeof bucketSchema>;

const ofBucket = ({ bucket }: { bucket: string }, cluster: string): string => resourceOf(OSS_SERVICE, cluster, bucket);

export const ossService = defineService(OSS_SERVICE, {
  errors: OssError,
  methods: {
    /** Lists the buckets that the caller may read, sorted by name. */
    buckets: idempotentMethod({ response: z.object({ buckets: z.array(bucketSchema) }), access: 'identified' }),
    /** Errors: InvalidName, BucketExists. */
    createBucket: method({ request: z.object({ bucket: bucketName }), access: { operation: 'admin', on: ofBucket } }),
    /** Errors: NoSuchBucket, BucketNotEmpty. */
    removeBucket: method({ request: z.object({ bucket: bucketName }), access: { operation: 'admin', on: ofBucket } }),
    /** Omitted limits are unchanged. Errors: NoSuchBucket. */
    setQuota: idempotentMethod({
      request: z.object({ bucket: bucketName, bytesMax: limit.optional(), objectsMax: limit.optional() }),
      access: { operation: 'admin', on: ofBucket },
    }),

    /** The caller must also be allowed to do everything that the key may do. This is the only time that the secret is returned. Errors: InvalidName, InvalidRights. */
    createKey: method({
      request: z.object({ name: z.string(), capabilities: rightsSchema, owner: keyOwnerSchema.optional() }),
      response: keyPairSchema,
      access: { operation: 'admin', on: (request) => request.capabilities.map(({ resource }) => resource) },
    }),
    /** Replaces the rights of a member's access key. Errors: InvalidRights. */
    grantToOwner: idempotentMethod({
      request: ownerGrantSchema,
      response: z.object({ accessKeyId: z.string().optional() }),
      access: { operation: 'admin', on: (_, cluster) => `zhongkui://${cluster}/` },
    }),
    /** Lists the keys that the caller may revoke, newest first. `revocableBy` has, for each, the fingerprints and token ids that it ends with. */
    keys: idempotentMethod({
      response: z.object({ keys: z.array(accessKeySchema), revocableBy: z.record(z.string(), z.array(z.string())) }),
      access: 'identified',
    }),
    /** Errors: UnknownAccessKey, InvalidRights (it would get more rights). */
    narrowKey: idempotentMethod({ request: z.object({ accessKeyId: z.string(), capabilities: rightsSchema }), access: 'identified' }),
    /** Errors: UnknownAccessKey. */
    revokeKey: idempotentMethod({ request: z.object({ accessKeyId: z.string() }), access: 'identified' }),
    /** Whether the S3 endpoint accepts this access key id and secret. */
    checkKey: idempotentMethod({ request: keyPairSchema, response: z.object({ works: z.boolean() }), access: 'identified' }),
  },
});
