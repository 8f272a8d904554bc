/** Keeps a user's proxy and Postgres variables from affecting connections to the cluster. They stay set where the user's programs may need them. */
type Variables = Record<string, string | undefined>;

const PROXY = /^(all|http|https|grpc)_proxy$/i;
const LOOPBACK_HOSTS = ['localhost', '127.0.0.1', '::1'];

/** Adds the hosts of `addresses` (`host:port` or URLs) and localhost to `no_proxy`, for this process and its children, if a proxy is set. */
export function bypassProxyFor(addresses: readonly string[], env: Variables = process.env): void {
  if (!Object.entries(env).some(([name, value]) => PROXY.test(name) && value)) return;
  const listed = ['no_proxy', 'NO_PROXY', 'no_grpc_proxy'].flatMap((name) => env[name]?.split(',') ?? []);
  const hosts = [...listed.map((host) => host.trim()), ...LOOPBACK_HOSTS, ...addresses.map(hostOf)].filter((host) => host !== '');
  // Some programs read only one of the two spellings, and gRPC prefers its own variable.
  const all = [...new Set(hosts)].join(',');
  Object.assign(env, { no_proxy: all, NO_PROXY: all, ...(env.no_grpc_proxy ? { no_grpc_proxy: all } : {}) });
}

const hostOf = (address: string): string =>
  address
    .replace(/^\w+:\/\//, '')
    .replace(/:\d+$/, '')
    .replace(/^\[(.*)\]$/, '$1');

/** Removes PGSSLMODE, PGUSER and the like. If the cluster runs its own Postgres, they are meant for other servers. */
export function clearPostgresVariables(env: Variables = process.env): void {
  for (const name of Object.keys(env)) if (name.startsWith('PG')) delete env[name];
}

/** Removes the variables that `key create` prints for clients of the cluster's own Temporal at `port`. They don't select an external server. */
export function clearOwnTemporalVariables(port: number | undefined, env: Variables = process.env): void {
  if (!LOOPBACK_HOSTS.some((host) => env.TEMPORAL_ADDRESS === `${host}:${port}`)) return;
  for (const name of Object.keys(env)) if (name.startsWith('TEMPORAL_')) delete env[name];
}
