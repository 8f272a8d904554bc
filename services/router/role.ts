import type { Role } from '../roles/contract.ts';

/** The reverse proxy's role. */
export const routerRole = {
  name: 'router',
  about: 'one address for the services of all nodes',
  needs: { nuwa: true },
  shutdownTier: 'work',
  endpoint: {
    flag: 'router',
    name: 'the router',
    clients: 'requests to services',
    tls: true,
    advertised: {
      label: 'Services',
      clusterFileKey: 'router',
      toEntry: (address, tls) => ({ http: address, ...(tls && { tls }) }),
      // Browsers resolve every name below `localhost` to loopback.
      formatEntry: ({ http, tls }: { http: string; tls?: boolean }) =>
        `${tls ? 'https' : 'http'}://<name>.localhost:${http.slice(http.lastIndexOf(':') + 1)}`,
    },
  },
  load: async () => (await import('./server.ts')).start,
} as const satisfies Role;
