import type { Role } from '../roles/contract.ts';

/** Declares the role `ecs-bridge`. */
export const ecsBridgeRole = {
  name: 'ecs-bridge',
  about: 'lets programs on a host reach VMs and containers at their addresses; needs root',
  needs: { nuwa: true },
  shutdownTier: 'work',
  isOptional: true,
  load: async () => (await import('./bridge/server.ts')).start,
} as const satisfies Role;
