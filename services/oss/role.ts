import { z } from 'zod';
import { type Role, type SettingsOf, setting } from '../roles/contract.ts';

const HOST_NAME = /^[a-z0-9-]+(\.[a-z0-9-]+)*$/;
const REGION_DEFAULT = 'local';

const settings = {
  region: setting(
    '--oss-region <name>',
    'FEITIAN_OSS_REGION',
    'for object storage: region that S3 clients must name',
    z
      .string()
      .regex(/^[a-z0-9][a-z0-9-]{0,62}$/, 'must be lower-case letters, digits and dashes')
      .default(REGION_DEFAULT),
  ),
  domains: {
    ...setting(
      '--oss-domain <name>',
      'FEITIAN_OSS_DOMAINS',
      'for object storage: each bucket also answers at <bucket>.<name>',
      z
        .string()
        .default('localhost')
        .transform((text) => text.split(',').filter((part) => part.trim() !== ''))
        .pipe(z.array(z.string().trim().toLowerCase().regex(HOST_NAME, 'must be host names, with commas between several'))),
    ),
    repeats: true,
  },
} as const;
export type OssSettings = SettingsOf<typeof settings>;

/** Declares the role `oss`, the object storage server. */
export const ossRole = {
  name: 'oss',
  about: 'object storage for S3 clients',
  needs: { nuwa: true, database: true },
  shutdownTier: 'work',
  resourceScheme: 'oss',
  rights: (uriOf) => [
    // For the bytes of objects, and files that jobs publish as objects.
    { resource: uriOf('pangu'), operations: ['read', 'write'] },
    // For the key from which the secrets of access keys are derived.
    { resource: uriOf('zhongkui', 's3-key'), operations: ['read', 'write'] },
  ],
  endpoint: {
    flag: 'oss',
    name: 'object storage',
    clients: 'S3 clients',
    tls: true,
    advertised: {
      label: 'S3',
      clusterFileKey: 'oss',
      toEntry: (address, hasTls) => ({ endpoint: `${hasTls ? 'https' : 'http'}://${address}`, region: REGION_DEFAULT }),
      formatEntry: ({ endpoint, region }: { endpoint: string; region: string }) => `${endpoint} (region ${region})`,
    },
  },
  settings,
} as const satisfies Role;
