import { z } from 'zod';
import { type Role, setting } from '../roles/contract.ts';

const settings = {
  bypass: setting(
    '--router-bypass <mode>',
    'FEITIAN_ROUTER_BYPASS',
    "for the router: auto lets the kernel forward this host's connections to databases where it can; off never does",
    z.enum(['auto', 'off']).default('auto'),
  ),
} as const;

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
  settings,
  load: async () => (await import('./server.ts')).start,
} as const satisfies Role;
