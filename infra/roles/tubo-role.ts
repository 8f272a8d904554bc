import type { Role } from '../../services/roles/contract.ts';

/** Declares the role `tubo`. */
export const tuboRole = {
  name: 'tubo',
  about: 'runs jobs and services on a node',
  needs: { nuwa: true, node: true, temporal: true },
  shutdownTier: 'work',
  // Tubo delegates a part of its rights to each attempt (services/fuxi/tubo/attempt-identity.ts), revokes it afterwards, and unpacks the packages of jobs and
  // services.
  rights: (uriOf) => [
    { resource: uriOf('pangu'), operations: ['read', 'write'] },
    { resource: uriOf('fuxi'), operations: ['read', 'run', 'peer'] },
    { resource: uriOf('dayu'), operations: ['read', 'peer'] },
    { resource: uriOf('zhongkui', 'revoked'), operations: ['write'] },
  ],
  load: async () => (await import('./tubo.ts')).start,
} as const satisfies Role;
