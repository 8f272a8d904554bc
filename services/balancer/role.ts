import type { Role } from '../roles/contract.ts';

/** Declares the role `balancer`. `infra/roles/balancer.ts` starts it, because it reads the host's directory. */
export const balancerRole = {
  name: 'balancer',
  about: "leads from a host's 127.0.0.1 to the primary of Postgres and to healthy servers; only on hosts of `init` and `join`",
  needs: { nuwa: true, temporal: true },
  shutdownTier: 'coordination',
  isOptional: true,
} as const satisfies Role;
