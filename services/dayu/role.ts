import type { Role } from '../roles/contract.ts';

/** The role `dayu-master`, which records what each node should run. */
export const dayuMasterRole = {
  name: 'dayu-master',
  about: 'which services run where, in which version',
  needs: { nuwa: true, database: true, temporal: true },
  shutdownTier: 'work',
  resourceScheme: 'dayu',
  rights: (uriOf) => [
    { resource: uriOf('pangu'), operations: ['read', 'write'] },
    // The master queries the agents for the load of their instances.
    { resource: uriOf('dayu'), operations: ['read', 'peer'] },
  ],
  load: async () => (await import('./master/server.ts')).start,
} as const satisfies Role;
