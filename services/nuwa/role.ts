import type { Role } from '../roles/contract.ts';

/**
 * The role of a Nuwa server. `stops`: its group in the shutdown order. `guards`: the URI scheme of the resources that it protects. `at` builds such a
 * URI, and the `peer` right on it lets the server send Raft messages to the others.
 */
export const nuwaRole = {
  name: 'nuwa',
  about: 'coordination: small values, sessions, locks, and the addresses of all other services',
  needs: {},
  stops: 'coordination',
  guards: 'nuwa',
  rights: (at) => [{ resource: at('nuwa'), operations: ['peer'] }],
  load: async () => (await import('./server.ts')).start,
} as const satisfies Role;
