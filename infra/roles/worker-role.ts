import type { Role } from '../../services/roles/contract.ts';

/** Declares the role `worker`. `stops` is its tier in the shutdown order; `at` builds the URI of a resource in this cluster. */
export const workerRole = {
  name: 'worker',
  about: 'runs the workflows of jobs, rollouts and backups',
  needs: { nuwa: true, temporal: true },
  stops: 'work',
  rights: (at) => [
    // To take Nuwa snapshots for backups.
    { resource: at('nuwa'), operations: ['admin'] },
    { resource: at('pangu'), operations: ['read', 'write', 'admin'] },
    { resource: at('fuxi'), operations: ['read', 'write', 'run', 'admin'] },
    { resource: at('dayu'), operations: ['read', 'write', 'run', 'admin'] },
    // To read the alerts that start automatic repairs.
    { resource: at('shennong'), operations: ['read'] },
    { resource: at('zhongkui', 'revoked'), operations: ['write'] },
  ],
  load: async () => (await import('./worker.ts')).start,
} as const satisfies Role;
