import { z } from 'zod';
import { FeitianError } from '../base/errors.ts';

/**
 * An *access key* is the credential of a client outside the cluster: an id and a secret, with which the client signs its requests. Until it is
 * revoked, a key may do what its rights allow, such as `oss://local/photos:read,write`. Each service decides what a right on its own resources
 * covers.
 */
export const ACCESS_KEY_CODES = [
  'InvalidName', // the key's name is invalid
  'UnknownAccessKey', // no key has this id, or the key was revoked
  'InvalidRights', // the capabilities are invalid for an access key, or wider than before
] as const;

export class AccessKeyError extends FeitianError<(typeof ACCESS_KEY_CODES)[number]> {
  static readonly codes = ACCESS_KEY_CODES;
}

export const rightsSchema = z
  .array(z.object({ resource: z.string(), operations: z.array(z.enum(['read', 'write', 'run', 'admin'])).min(1) }))
  .min(1)
  .max(64);

export const accessKeySchema = z.object({
  accessKeyId: z.string(),
  /** Label for display and logs. Need not be unique. */
  name: z.string(),
  capabilities: rightsSchema,
  createdAtMs: z.number(),
  revokedAtMs: z.number().optional(),
});
export type AccessKey = z.output<typeof accessKeySchema>;

/** The identity for which an access key is made, with the fingerprint of its key. */
export const keyOwnerSchema = z.object({ name: z.string().max(512), key: z.string().regex(/^[\w-]{43}$/) });
export type KeyOwner = z.output<typeof keyOwnerSchema>;

/** A right with `untilMs` ends then. */
export const ownerGrantSchema = z.object({
  owner: keyOwnerSchema,
  capabilities: z
    .array(rightsSchema.element.extend({ untilMs: z.number().optional() }))
    .min(1)
    .max(64),
});
export type OwnerGrant = z.output<typeof ownerGrantSchema>;

export const keyPairSchema = z.object({ accessKeyId: z.string(), secretAccessKey: z.string() });
export type KeyPair = z.output<typeof keyPairSchema>;
