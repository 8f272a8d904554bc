/** The nftables chains that keep users' programs away from servers that check nobody. They match the owner of the sending socket. */
import { BYPASS_MARK, type IdRange } from '../contract.ts';

export interface ClosedAddress {
  /** A name, an IP address or a network. `localhost` means all addresses of this host. */
  host: string;
  /** One port, or a range such as `7233-7243`. */
  ports: string;
}

export interface FirewallRules {
  closed: readonly ClosedAddress[];
  /** Networks that are closed for all ports and protocols, except for DNS. */
  closedNetworks?: readonly string[];
  /** Exceptions from `closedNetworks`, for TCP. Each host is an IP address or a network. */
  open?: readonly ClosedAddress[];
}

export const THIS_HOST = 'localhost';

export const rangeText = ({ first, count }: IdRange): string => `${first}-${first + count - 1}`;

/** Parses `HOST:PORT` or `HOST:FIRST-LAST`. An IPv6 address is in brackets. */
export function parseClosedAddress(text: string): ClosedAddress | undefined {
  const [, name, ipv6, first, last = first] = /^(?:([\w.-]+|[\d.]+\/\d+)|\[([\da-f:.]+(?:\/\d+)?)\]):(\d+)(?:-(\d+))?$/i.exec(text) ?? [];
  const [from, to] = [Number(first), Number(last)];
  if (!(1 <= from && from <= to && to <= 65_535)) return undefined;
  return { host: name ?? ipv6!, ports: from === to ? `${from}` : `${from}-${to}` };
}

const sentTo = (host: string): string => `${host.includes(':') ? 'ip6' : 'ip'} daddr ${host}`;

/** @param closed with names resolved. The users can't answer at a closed port either, where they could pose as a server that is restarting. */
export function userChains(users: IdRange, { closed, closedNetworks = [], open = [] }: FirewallRules): string {
  const rules = closed.flatMap(({ host, ports }) =>
    host === THIS_HOST
      ? [`tcp dport ${ports} fib daddr type local reject with tcp reset`, `tcp sport ${ports} tcp flags & ack == ack drop`]
      : [`${sentTo(host)} tcp dport ${ports} reject with tcp reset`],
  );
  const toClosed = ['skuid', 'skgid'].map((owner) => `meta ${owner} ${rangeText(users)} goto closed`).join('\n');
  // Clouds have their resolvers in the closed networks. Their load balancers check services from there, so only the start of a connection is refused.
  // Addresses are checked before and after DNAT. A connection that bypasses a router counts as one to that router.
  return `chain closed_network {
    meta l4proto { tcp, udp } th dport 53 accept
    ${open.map(({ host, ports }) => `${sentTo(host)} tcp dport ${ports} accept`).join('\n')}
    tcp flags & (syn | ack) != syn accept
    meta l4proto tcp reject with tcp reset
    reject
  }
  chain closed {
    ${[...new Set(rules)].join('\n')}
    ${closedNetworks.map((network) => `${sentTo(network)} goto closed_network`).join('\n')}
  }
  chain before_nat {
    type filter hook output priority -160;
    ${toClosed}
  }
  chain output {
    type filter hook output priority 0;
    meta mark ${BYPASS_MARK} accept
    ${toClosed}
  }`;
}

/**
 * Reserves a loopback address for root, with all its ports. The parts of Temporal's development server listen there, but call each other at
 * 127.0.0.1. So the server runs with the group `gid`, whose connections are redirected.
 */
export function temporalChains(host: string, gid: number): string {
  return `chain own_calls {
    type nat hook output priority -100;
    meta skgid ${gid} ip daddr 127.0.0.1 dnat ip to ${host}
  }
  chain output {
    type filter hook output priority 0;
    ip daddr ${host} meta skuid != 0 meta l4proto tcp reject with tcp reset
    ip saddr ${host} meta skuid != 0 drop
  }`;
}
