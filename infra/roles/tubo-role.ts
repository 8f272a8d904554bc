import type { Role } from '../../services/roles/contract.ts';

/** Declares the role `tubo`. `stops` is its tier in the shutdown order; `at` builds the URI of a resource in this cluster. */
export const tuboRole = {
  name: 'tubo',
  about: 'runs jobs and services on a node',
  needs: { nuwa: true, node: true, temporal: true },
  stops: 'work',
  // Tubo delegates a part of its rights to each attempt (services/fuxi/tubo/attempt-identity.ts), revokes it afterwards, and unpacks the packages of jobs and
  // services.
  rights: (at) => [
    { resource: at('pangu'), operations: ['read', 'write'] },
    { resource: at('fuxi'), operations: ['read', 'run', 'peer'] },
    { resource: at('dayu'), operations: ['read', 'peer'] },
    { resource: at('zhongkui', 'revoked'), operations: ['write'] },
  ],
  load: async () => (await import('./tubo.ts')).start,
} as const satisfies Role;
