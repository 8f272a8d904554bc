import type { Role } from '../roles/contract.ts';
import { REGION } from './core/describe.ts';

/** Declares the role `ots`. `infra/roles/ots.ts` starts it, because restores need the Postgres binaries. */
export const otsRole = {
  name: 'ots',
  about: 'tables for DynamoDB clients',
  needs: { nuwa: true, database: true, temporal: true },
  shutdownTier: 'work',
  resourceScheme: 'ots',
  rights: (uriOf) => [
    // Exports and imports are objects, whose bytes are in Pangu.
    { resource: uriOf('pangu'), operations: ['read', 'write'] },
    // The key from which the secrets of access keys are derived.
    { resource: uriOf('zhongkui', 's3-key'), operations: ['read', 'write'] },
  ],
  endpoint: {
    flag: 'ots',
    name: 'tables',
    clients: 'DynamoDB clients',
    tls: true,
    advertised: {
      label: 'DynamoDB',
      clusterFileKey: 'ots',
      toEntry: (address, hasTls) => ({ endpoint: `${hasTls ? 'https' : 'http'}://${address}`, region: REGION }),
      formatEntry: ({ endpoint }: { endpoint: string }) => endpoint,
    },
  },
} as const satisfies Role;
