/**
 * A host has one name in certificates, `<host>.<cluster>`. Both parts are single DNS labels of lowercase letters, digits and dashes, without a dash
 * at the start or end. No other kind of name is allowed. This excludes wildcards, names of other clusters, and look-alike names in other alphabets.
 */

const LABEL = /^[a-z0-9](?:[a-z0-9-]{0,61}[a-z0-9])?$/;

export function isDnsLabel(text: string): boolean {
  return LABEL.test(text);
}

export function fullHostName(host: string, cluster: string): string {
  return `${host}.${cluster}`;
}

/** The host label of a full name; undefined if it is not a host of this cluster. */
export function hostLabelOf(name: string, cluster: string): string | undefined {
  const host = name.endsWith(`.${cluster}`) ? name.slice(0, -cluster.length - 1) : '';
  return isDnsLabel(host) ? host : undefined;
}

/** The name to expect in a peer's certificate. A host may be addressed by its short name, without the cluster. */
export function certifiedNameOf(host: string, cluster: string): string {
  return isDnsLabel(host) && !/^\d+$/.test(host) ? fullHostName(host, cluster) : host;
}

/** Rejects unspecified and multicast addresses, and IPv4 addresses in IPv6 notation, which would give one address two names. */
export function addressProblem(address: string): string | undefined {
  if (address === '0.0.0.0' || address === '::') return 'is not the address of a host';
  if (address === '255.255.255.255' || /^ff/i.test(address)) return 'is a broadcast or multicast address';
  const first = /^(\d+)\./.exec(address)?.[1];
  if (first !== undefined && Number(first) >= 224) return 'is a multicast address';
  // Apart from loopback, addresses that start with zeros are IPv4 addresses in IPv6 notation.
  if (/^(::|0:)/.test(address) && address !== '::1') return 'is an IPv4 address in IPv6 notation';
  return undefined;
}
