import type { Role } from '../roles/contract.ts';

/**
 * The reverse proxy's role. `stops` is its shutdown group (`work` stops first). `shown` publishes its address: `entry` builds the value under `key`
 * in `cluster.json`, and `feitian up` and `status` print `label` and `text`.
 */
export const routerRole = {
  name: 'router',
  about: 'one address for the services of all nodes',
  needs: { nuwa: true },
  stops: 'work',
  endpoint: {
    flag: 'router',
    name: 'the router',
    clients: 'requests to services',
    tls: true,
    port: 8000,
    shown: {
      label: 'Services',
      key: 'router',
      entry: (address) => ({ http: address }),
      // Browsers resolve every name below `localhost` to loopback.
      text: ({ http }: { http: string }) => `http://<name>.localhost:${http.slice(http.lastIndexOf(':') + 1)}`,
    },
  },
  load: async () => (await import('./server.ts')).start,
} as const satisfies Role;
