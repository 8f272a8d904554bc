import type { Role } from '../roles/contract.ts';

/** The role `dayu-master`, which records what each node should run, and serves the secret store. */
export const dayuMasterRole = {
  name: 'dayu-master',
  about: 'which services run where, in which version; the secret store',
  needs: { nuwa: true, database: true, temporal: true },
  shutdownTier: 'work',
  resourceScheme: 'dayu',
  rights: (uriOf) => [
    { resource: uriOf('pangu'), operations: ['read', 'write'] },
    // The master queries the agents for the load of their instances.
    { resource: uriOf('dayu'), operations: ['read', 'peer'] },
    // For bindings: to check that a bucket or a table exists, and to make an access key for it.
    { resource: uriOf('oss'), operations: ['read'] },
    { resource: uriOf('ots'), operations: ['read'] },
    { resource: uriOf('zhongkui', 's3-key'), operations: ['read', 'write'] },
  ],
} as const satisfies Role;
