import { parseAddress } from './address.ts';

/**
 * Routing for the per-host RPC proxy: which route a channel (a proxied connection) takes, and which addresses a proxy opens for other proxies. Host
 * names are compared as written, never resolved: a name that resolves differently on two hosts could be checked on one and used on the other.
 */
export interface RemoteProxy {
  /** The id of the node on which the proxy runs. */
  node: string;
  /** The address at which the proxy accepts other proxies. */
  address: string;
  /** The host names and IP addresses by which callers address the processes on the proxy's host. */
  hosts: readonly string[];
}

export type Route =
  /** A dedicated connection for this channel, to a process on this host or on a host without a proxy. */
  { kind: 'direct'; host: string; port: number } | { kind: 'proxy'; node: string; address: string; host: string; port: number };

export interface Endpoint {
  scheme: 'tcp' | 'tls';
  host: string;
  port: number;
}

/** Returns the endpoint, or the reason why no proxy can carry it. Throws KuafuError InvalidRequest if the address is invalid. */
export function parseEndpoint(address: string): Endpoint | string {
  const parsed = parseAddress(address);
  if (parsed.scheme !== 'tcp' && parsed.scheme !== 'tls') return `a proxy carries tcp:// and tls://, not ${address}`;
  return { scheme: parsed.scheme, host: normalizeHost(parsed.host), port: parsed.port };
}

/** Normalizes a host name or IP address: lowercase, without a trailing dot. */
export function normalizeHost(text: string): string {
  return text.trim().toLowerCase().replace(/\.$/, '');
}

/** Indexes the proxies of other hosts by host name. A name that two proxies claim is assigned to neither, and is called directly. */
export function proxiesByHost(proxies: Iterable<RemoteProxy>): ReadonlyMap<string, RemoteProxy> {
  const found = new Map<string, RemoteProxy | undefined>();
  for (const proxy of proxies)
    for (const host of new Set(proxy.hosts.map(normalizeHost))) found.set(host, found.has(host) ? undefined : proxy);
  return new Map([...found].filter((entry): entry is [string, RemoteProxy] => entry[1] !== undefined));
}

export function routeOf({ host, port }: Endpoint, ownHosts: ReadonlySet<string>, proxies: ReadonlyMap<string, RemoteProxy>): Route {
  const proxy = ownHosts.has(host) ? undefined : proxies.get(host);
  return proxy ? { kind: 'proxy', node: proxy.node, address: proxy.address, host, port } : { kind: 'direct', host, port };
}

/** An inclusive range of ports. */
export interface PortRange {
  from: number;
  to: number;
}

/** Returns why this proxy refuses to open an address for another host, or undefined. It opens only the allowed ports of its own host. */
export function targetProblem({ host, port }: Endpoint, ownHosts: ReadonlySet<string>, ports: readonly PortRange[]): string | undefined {
  if (!ownHosts.has(host)) return `${host} is not this host`;
  if (port === 0) return 'no process listens at port 0';
  return ports.some(({ from, to }) => from <= port && port <= to) ? undefined : `port ${port} is not open to other hosts`;
}
