import type { Role } from '../roles/contract.ts';

/** The role `fuxi-master`, the resource scheduler, for `feitian run`. */
export const fuxiMasterRole = {
  name: 'fuxi-master',
  about: "shares out the nodes' resources",
  needs: { nuwa: true, temporal: true },
  shutdownTier: 'work',
  resourceScheme: 'fuxi',
  rights: (uriOf) => [{ resource: uriOf('fuxi'), operations: ['peer'] }],
  load: async () => (await import('./master/server.ts')).start,
} as const satisfies Role;
