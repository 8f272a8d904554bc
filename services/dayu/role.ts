import type { Role } from '../roles/contract.ts';

/**
 * The role `dayu-master`, which records what each node should run. `stops` is its shutdown group (`work` stops first), and `guards` the URI scheme
 * that it protects. `rights` are its own permissions, where `at` builds a resource URI.
 */
export const dayuMasterRole = {
  name: 'dayu-master',
  about: 'which services run where, in which version',
  needs: { nuwa: true, database: true, temporal: true },
  stops: 'work',
  guards: 'dayu',
  rights: (at) => [
    { resource: at('pangu'), operations: ['read', 'write'] },
    // The master queries the agents for the load of their instances.
    { resource: at('dayu'), operations: ['read', 'peer'] },
  ],
  load: async () => (await import('./master/server.ts')).start,
} as const satisfies Role;
