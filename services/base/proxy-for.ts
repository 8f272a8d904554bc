/** Reads the proxy variables. undici's own reader knows neither networks in `no_proxy`, nor `*` in a list, nor a proxy without a scheme. */
import { BlockList, isIP } from 'node:net';
import { tryOr } from './errors.ts';

type Variables = Record<string, string | undefined>;

const WITH_PORT = /^(\[.*\]|[^:]+):(\d+)$/;

const readVariable = (env: Variables, name: string): string | undefined => env[name] || env[name.toUpperCase()] || undefined;
const withoutBrackets = (host: string): string => host.replace(/^\[(.*)\]$/, '$1');

/** The URL of the proxy for a request, or undefined if it goes directly. Throws if the variable is malformed. */
export function proxyFor(url: URL, env: Variables = process.env): string | undefined {
  const proxy = (url.protocol === 'https:' && readVariable(env, 'https_proxy')) || readVariable(env, 'http_proxy');
  const exceptions = (readVariable(env, 'no_proxy') ?? '').toLowerCase().split(/[\s,]+/);
  if (!proxy || exceptions.some((entry) => matches(entry, url))) return undefined;
  const address = proxy.includes('://') ? proxy : `http://${proxy}`;
  if (tryOr(() => decodeURIComponent(new URL(address).href), undefined)) return address;
  // The message leaves out the value, which may have a password.
  throw new Error('http_proxy or https_proxy is no URL; write http://HOST:PORT, and percent-encode a password');
}

/** The same settings for Git and Python, which get them in both spellings. Their exceptions can have no port and no wildcard. */
export function proxyVariables(env: Variables): Record<string, string> {
  const http = readVariable(env, 'http_proxy');
  const proxies = { http_proxy: http, https_proxy: readVariable(env, 'https_proxy') ?? http, all_proxy: readVariable(env, 'all_proxy') };
  const exceptions = (readVariable(env, 'no_proxy') ?? '').split(/[\s,]+/).filter(Boolean);
  if (exceptions.includes('*') || !Object.values(proxies).some(Boolean)) return {};
  const hosts = exceptions.map((entry) => withoutBrackets(WITH_PORT.exec(entry)?.[1] ?? entry).replace(/^\*?\./, ''));
  const variables: Record<string, string> = {};
  for (const [name, value] of Object.entries({ ...proxies, no_proxy: hosts.join(',') }))
    if (value) Object.assign(variables, { [name]: value, [name.toUpperCase()]: value });
  return variables;
}

/** The values that logs must not show. */
export const proxiesWithLogin = (variables: Readonly<Record<string, string>>): string[] =>
  Object.values(variables).filter((value) => value.includes('@'));

/** An entry is `*`, a domain with its subdomains, an address or a network. A domain or an address may have a port. */
function matches(entry: string, url: URL): boolean {
  const host = withoutBrackets(url.hostname);
  if (entry === '*') return true;
  if (entry.includes('/')) return isInNetwork(host, entry);
  const [, name = entry, port] = WITH_PORT.exec(entry) ?? [];
  if (port !== undefined && port !== (url.port || (url.protocol === 'https:' ? '443' : '80'))) return false;
  const domain = withoutBrackets(name).replace(/^\*?\./, '');
  return host === domain || (domain !== '' && !isIP(host) && host.endsWith(`.${domain}`));
}

function isInNetwork(host: string, network: string): boolean {
  const [, address = '', bits] = /^(.*)\/(\d+)$/.exec(network) ?? [];
  const version = isIP(address);
  if (version === 0 || version !== isIP(host) || Number(bits) > (version === 4 ? 32 : 128)) return false;
  const [list, family] = [new BlockList(), version === 4 ? 'ipv4' : 'ipv6'] as const;
  list.addSubnet(address, Number(bits), family);
  return list.check(host, family);
}
