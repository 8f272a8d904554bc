import type { Role } from '../roles/contract.ts';

/** Declares the role `fuxi-master`, the cluster's resource scheduler, for `feitian run`: what it needs, may do, and loads. */
export const fuxiMasterRole = {
  name: 'fuxi-master',
  about: "shares out the nodes' resources",
  needs: { nuwa: true, temporal: true },
  stops: 'work',
  guards: 'fuxi',
  rights: (at) => [{ resource: at('fuxi'), operations: ['peer'] }],
  load: async () => (await import('./master/server.ts')).start,
} as const satisfies Role;
