import { isIP } from 'node:net';
import type { Logger } from '../../services/base/log.ts';
import type { RoleConfig } from '../../services/roles/config-contract.ts';
import {
  type ClosedAddress,
  type FirewallRules,
  firewallProblem,
  parseClosedAddress,
  rangeText,
  THIS_HOST,
} from '../../services/sandbox/client.ts';
import { METADATA_NETWORKS, NO_FIREWALL, PATRONI_PORTS } from '../../services/sandbox/contract.ts';
import type { TuboSettings } from './tubo-role.ts';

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

export const METADATA_IS_OPEN = "programs can reach a cloud's metadata service, with this host's start script and credentials";

/** The rules for the sandboxed programs of a Tubo. A secure one does not start without them; any other goes on if the host has no firewall. */
export async function firewallRulesOf(config: RoleConfig, settings: Partial<TuboSettings>, log: Logger): Promise<FirewallRules> {
  const { closedAddresses = [], openAddresses = [], gateAddress } = settings;
  const closed = closedAddressesOf(config, closedAddresses, gateAddress);
  const open = openAddresses.map(openAddressOf);
  if (!config.useSandbox) return { closed };
  const problem = await whyFirewallIsOff(config, closedAddresses);
  if (problem === undefined) return { closed, closedNetworks: METADATA_NETWORKS, open };
  log.warn({ problem, effect: METADATA_IS_OPEN }, 'firewall.off');
  return { closed };
}

async function whyFirewallIsOff({ isSecure }: RoleConfig, listed: readonly string[]): Promise<string | undefined> {
  if (listed.includes(NO_FIREWALL)) return `FEITIAN_CLOSED_ADDRESSES is ${NO_FIREWALL}`;
  return isSecure ? undefined : await firewallProblem();
}

/** The ports that the sandboxed programs of a Tubo must not reach: `listed`, and the servers that Tubo knows itself. */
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

export function openAddressOf(text: string): ClosedAddress {
  const address = parseClosedAddress(text);
  if (address && isIP(address.host.split('/')[0]!)) return address;
  throw new Error(`the firewall can't open "${text}"; write an IP address or a network with a port, such as 169.254.169.254:80`);
}
