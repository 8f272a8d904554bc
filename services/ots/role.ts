import type { Role } from '../roles/contract.ts';
import { REGION } from './core/describe.ts';

/**
 * Declares the role `ots`. `infra/roles/ots.ts` starts it, because restores need the Postgres binaries. `stops` is its group in the shutdown order,
 * and `guards` the URI scheme that it protects. `at` builds the URI of a resource in this cluster. `shown` says how the endpoint appears in `feitian
 * status` (`label`, `text`) and in `cluster.json` (`key`, `entry`).
 */
export const otsRole = {
  name: 'ots',
  about: 'tables for DynamoDB clients',
  needs: { nuwa: true, database: true, temporal: true },
  stops: 'work',
  guards: 'ots',
  rights: (at) => [
    // Exports and imports are objects, whose bytes are in Pangu.
    { resource: at('pangu'), operations: ['read', 'write'] },
    // The key from which the secrets of access keys are derived.
    { resource: at('zhongkui', 's3-key'), operations: ['read', 'write'] },
  ],
  endpoint: {
    flag: 'ots',
    name: 'tables',
    clients: 'DynamoDB clients',
    tls: true,
    port: 8001,
    shown: {
      label: 'DynamoDB',
      key: 'ots',
      entry: (address) => ({ endpoint: `http://${address}`, region: REGION }),
      text: ({ endpoint }: { endpoint: string }) => endpoint,
    },
  },
} as const satisfies Omit<Role, 'load'>;
