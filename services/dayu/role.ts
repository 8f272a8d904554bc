import type { Role } from '../roles/contract.ts';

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
