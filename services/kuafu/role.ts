import type { Role } from '../roles/contract.ts';

/** Declares the role of the per-host RPC proxy. Its `peer` right lets it open connections through the proxies of other hosts. */
export const kuafuProxyRole = {
  name: 'kuafu-proxy',
  about: 'one connection for all calls of a host, for large clusters',
  needs: { nuwa: true, node: true },
  // Stops late, with the coordination roles, because other processes call through the proxy until they stop.
  shutdownTier: 'coordination',
  isOptional: true,
  resourceScheme: 'kuafu',
  rights: (uriOf) => [{ resource: uriOf('kuafu'), operations: ['peer'] }],
  load: async () => (await import('./proxy/server.ts')).start,
} as const satisfies Role;
