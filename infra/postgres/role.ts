import type { Role } from '../../services/roles/contract.ts';

export const postgresRole = {
  name: 'postgres',
  about: "an instance of the cluster's own database, with failover; only on a host of `feitian init` or `feitian join`",
  needs: { nuwa: true },
  shutdownTier: 'coordination',
  isOptional: true,
  load: async () => (await import('./server.ts')).start,
} as const satisfies Role;
