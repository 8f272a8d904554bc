/**
 * The nftables rules with which the kernel sends this host's connections for a router port to a database's primary (DNAT).
 *
 * Linux routes no packet between a loopback address and another host, unless `route_localnet` opens all loopback ports to the network. So the
 * client's address is replaced with `source` before each routing decision, and is restored after the last one.
 */
import { BYPASS_MARK } from '../../sandbox/contract.ts';
import type { BypassRoute, Path } from '../core/bypass.ts';

/** Without a renewal, the rules pass nothing after this time. Less than Patroni's leader lock, so a router that hangs misses no automatic failover. */
export const LEASE_MS = 15_000;

/** The comment by which a table can be found that has rules for this address. */
export const claimOf = (host: string, port: number): string => `"router ${host}:${port}"`;

const isRemote = ({ source, host }: Path): boolean => source !== host && !host.startsWith('127.');

/** @param hosts the addresses at which local clients reach the router */
export function bypassChains(hosts: readonly string[], routes: readonly BypassRoute[]): string {
  const own = `{ ${hosts.join(',')} }`;
  const remote = routes.filter(({ to }) => isRemote(to));
  const leased = routes.filter(({ state }) => state !== 'fenced').map(({ port }) => port);
  const lines = (all: readonly BypassRoute[], rule: (route: BypassRoute) => string): string => [...new Set(all.map(rule))].join('\n');
  const prepare = (to: Path): string => `meta mark set ${BYPASS_MARK} ${isRemote(to) ? `ip saddr set ${to.source}` : ''}`;
  // Names no port, so that it also matches a connection's ICMP errors.
  const leadsTo = ({ host }: Path): string => `ct status dnat ct original ip daddr ${own} ct reply ip saddr ${host}`;
  // Packets are dropped, not rejected: a lookup may miss while the table is replaced, and that must cost only a retransmission.
  const gate = ({ port, to }: BypassRoute): string => `chain port_${port} {
    ${prepare(to)}
    tcp dport @leased ct reply ip saddr ${to.host} ct reply proto-src ${to.port} accept
    tcp flags & rst == rst accept
    drop
  }`;
  const toGate = ({ port }: BypassRoute): string =>
    hosts.map((host) => `tcp dport ${port} ip daddr ${host} goto port_${port} comment ${claimOf(host, port)}`).join('\n');
  const dnat = ({ port, to, state }: BypassRoute): string =>
    state === 'open' ? `tcp dport ${port} ip daddr ${own} tcp dport @leased ${prepare(to)} dnat ip to ${to.host}:${to.port}` : '';
  return `set leased {
    type inet_service; timeout ${LEASE_MS / 1_000}s;
    ${leased.length > 0 ? `elements = { ${leased.join(',')} }` : ''}
  }
  ${lines(routes, gate)}
  chain gates {
    ${lines(routes, toGate)}
  }
  chain requests {
    type filter hook output priority -150;
    ct status dnat ct direction original goto gates
  }
  chain destinations {
    type nat hook output priority -100;
    ${lines(routes, dnat)}
  }
  chain sources {
    type nat hook postrouting priority 100;
    ${lines(remote, ({ to }) => `meta mark ${BYPASS_MARK} ${leadsTo(to)} tcp option maxseg size set rt mtu snat ip to ${to.source}`)}
  }
  chain replies {
    type filter hook prerouting priority -90;
    ip daddr != 127.0.0.0/8 accept
    iif lo accept
    ${lines(remote, ({ to }) => `${leadsTo(to)} ip daddr set ${to.source} accept`)}
  }
  chain routed_replies {
    type filter hook input priority 110;
    ct original ip saddr != 127.0.0.0/8 accept
    iif lo accept
    ${lines(remote, ({ to }) => `${leadsTo(to)} ip daddr set ct original ip saddr accept`)}
  }`;
}
