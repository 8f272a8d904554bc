import type { Role } from '../roles/contract.ts';

/**
 * The role `fuxi-master`, the resource scheduler, for `feitian run`. `stops` is its shutdown group (`work` stops first), and `guards` the URI scheme
 * that it protects. `rights` are its own permissions, where `at` builds a resource URI.
 */
export const fuxiMasterRole = {
  name: 'fuxi-master',
  about: "shares out the nodes' resources",
  needs: { nuwa: true, temporal: true },
  stops: 'work',
  guards: 'fuxi',
  rights: (at) => [{ resource: at('fuxi'), operations: ['peer'] }],
  load: async () => (await import('./master/server.ts')).start,
} as const satisfies Role;
