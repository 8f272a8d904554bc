import type { Role } from '../roles/contract.ts';

/** The role of a Nuwa server. `stops`: its group in the shutdown order. The `peer` right lets it send Raft messages to the other servers. */
export const nuwaRole = {
  name: 'nuwa',
  about: 'coordination: small values, sessions, locks, and the addresses of all other services',
  needs: {},
  stops: 'coordination',
  guards: 'nuwa',
  rights: (at) => [{ resource: at('nuwa'), operations: ['peer'] }],
  load: async () => (await import('./server.ts')).start,
} as const satisfies Role;
