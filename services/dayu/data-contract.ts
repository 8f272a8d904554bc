import { z } from 'zod';

/** Schemas of the volumes and secrets of instances. */

export const variable = z.string().regex(/^[A-Za-z_][A-Za-z0-9_]*$/, 'must be the name of an environment variable');

/**
 * Volumes of a role by name: directories that survive versions and restarts. Each instance has its own. The variable `VOLUME_DATA` has the path of the volume
 * `data`.
 */
export const volumesSchema = z.record(
  z.string().regex(/^[a-z][a-z0-9_]{0,31}$/, 'must be 1 to 32 lower-case letters, digits and "_"'),
  z.strictObject({
    /** Whether to back up the volume to Pangu. If false, an instance that moves to another node starts without the files. @default true */
    copies: z.boolean().optional(),
    /** Time between two copies to Pangu. If the node is lost, the instance starts elsewhere with the last copy. */
    copyEveryMs: z.int().min(1_000).max(86_400_000).default(60_000),
  }),
);
export type Volumes = z.output<typeof volumesSchema>;

/** Secret values by the name of their environment variable, sealed (encrypted) with the cluster's key for secrets. */
export const sealedSecretsSchema = z.record(variable, z.string());
export type SealedSecrets = z.output<typeof sealedSecretsSchema>;
