import type { Role } from '../roles/contract.ts';

/** The role of a Nuwa server. The `peer` right lets it send Raft messages to the others, and `admin` lets it fetch their snapshots. */
export const nuwaRole = {
  name: 'nuwa',
  about: 'coordination: small values, sessions, locks, and the addresses of all other services',
  needs: {},
  shutdownTier: 'coordination',
  resourceScheme: 'nuwa',
  rights: (uriOf) => [{ resource: uriOf('nuwa'), operations: ['peer', 'admin'] }],
  load: async () => (await import('./server.ts')).start,
} as const satisfies Role;
