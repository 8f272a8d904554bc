import type { RoleConfig } from '../../services/roles/config-contract.ts';
import { type ClosedAddress, parseClosedAddress, rangeText, THIS_HOST } from '../../services/sandbox/client.ts';
import { NO_FIREWALL, PATRONI_PORTS } from '../../services/sandbox/contract.ts';

const TEMPORAL_PORT = '7233';
/** A server at Temporal's standard port probably has the other standard ones: membership, internal services, HTTP API and Web UI. */
const OTHER_TEMPORAL_PORTS = ['6933-6939', '7234-7239', '7243', '8233'];

/** The `host:port` of each server in a URL. One for Postgres may name several, or none if it uses a socket. */
export function serversIn(url: string, defaultPort: number | string): string[] {
  const servers = url
    .replace(/^[\w+]+:\/\/([^/?]*@)?/, '')
    .split(/[/?]/)[0]!
    .split(',');
  return servers.filter((each) => each !== '' && !each.includes('%')).map((each) => (/:\d+$/.test(each) ? each : `${each}:${defaultPort}`));
}

/** What the sandboxed programs of a Tubo must not reach: `listed`, and the servers that Tubo knows itself. */
export function closedAddressesOf(
  { isSecure, useSandbox, temporal, databaseUrl }: RoleConfig,
  listed: readonly string[],
  gateAddress = '',
): ClosedAddress[] {
  if (listed.includes(NO_FIREWALL)) return [];
  if (!isSecure || !useSandbox) {
    if (listed.length > 0) throw new Error('--closed-addresses needs --secure and --sandbox');
    return [];
  }
  const frontends = serversIn(temporal?.address ?? '', TEMPORAL_PORT).map(closedAddressOf);
  const otherPorts = OTHER_TEMPORAL_PORTS.filter((port) => !gateAddress.endsWith(`:${port}`));
  return [
    ...frontends,
    ...frontends.flatMap(({ host, ports }) => (ports === TEMPORAL_PORT ? otherPorts.map((other) => ({ host, ports: other })) : [])),
    ...[...serversIn(databaseUrl ?? '', 5432), ...listed].map(closedAddressOf),
    { host: THIS_HOST, ports: rangeText(PATRONI_PORTS) },
  ];
}

export function closedAddressOf(text: string): ClosedAddress {
  const address = parseClosedAddress(text);
  if (!address) throw new Error(`the firewall can't close "${text}"; write HOST:PORT or HOST:FIRST-LAST, such as 10.0.0.0/24:9090-9093`);
  return address;
}
