/**
 * The nftables rules in one guest's network namespace. The guest may connect to public addresses, and to what its outbound rules (`reaches`) allow;
 * its inbound rules are `ports`. Every packet is checked, so removing a rule also ends its connections. The guest is behind the device `guest`, and
 * the internet behind `world` (slirp4netns), through which the address `SLIRP.node` leads to the node's 127.0.0.1. The device `nodes` leads to the
 * host's bridge. Its rules are stateless, so that connections through the bridge survive a migration.
 */
import type { Guest } from '../contract.ts';
import { BRIDGE_NETWORK, GUEST_NETWORK, SLIRP, startsInLoopback } from './addresses.ts';
import { bridgedPorts } from './rules.ts';

/** Private, shared, link-local, multicast and reserved addresses, and the two metadata services of clouds that are outside these. */
const BLOCKED_NETWORKS = [
  '0.0.0.0/8',
  '10.0.0.0/8',
  '100.64.0.0/10',
  '127.0.0.0/8',
  '168.63.129.16',
  '169.254.0.0/16',
  '172.16.0.0/12',
  '192.0.0.192',
  '192.168.0.0/16',
  '224.0.0.0/3',
];

export interface FirewallInput extends Pick<Guest, 'address' | 'ports' | 'reaches'> {
  /** IPv4 addresses of the cluster's hosts. */
  hosts: readonly string[];
  /** Ports of other guests that this one may reach, each with the port on 127.0.0.1 at which the keeper proxies the connections. */
  links: readonly { address: string; port: number; keeperPort: number }[];
}

/** An `nft` script that replaces all rules atomically. */
export function firewallScriptOf({ address, ports, reaches, hosts, links }: FirewallInput): string {
  const lines = (each: readonly string[]): string => each.join('\n    ');
  const bridged = bridgedPorts({ ports });
  return `flush ruleset
table inet machine {
  chain prerouting {
    type nat hook prerouting priority -100;
    iifname "world" meta l4proto tcp dnat ip to ${address}
    ${lines(links.map((link) => `ip daddr ${link.address} tcp dport ${link.port} dnat ip to ${SLIRP.node}:${link.keeperPort}`))}
  }
  chain forward {
    type filter hook forward priority 0; policy drop;
    meta nfproto ipv6 drop
    iifname "nodes" goto from_nodes
    oifname "nodes" goto to_nodes
    iifname "world" accept
    ct direction reply accept
    ip daddr ${SLIRP.dns} meta l4proto { tcp, udp } th dport 53 accept
    ${lines(links.map(({ keeperPort }) => `ct status dnat ip daddr ${SLIRP.node} tcp dport ${keeperPort} accept`))}
    ${lines(reaches.filter(({ network }) => startsInLoopback(network)).map(({ port }) => `ip daddr ${SLIRP.node} tcp dport ${port} accept`))}
    ip daddr { ${GUEST_NETWORK}, 10.0.2.0/24, 127.0.0.0/8, 0.0.0.0/8 } jump refuse
    ${lines(reaches.map(({ network, port }) => `ip daddr ${network} tcp dport ${port} accept`))}
    ${lines([...BLOCKED_NETWORKS, ...hosts].map((network) => `ip daddr ${network} jump refuse`))}
    accept
  }
  chain from_nodes {
    ip saddr != ${BRIDGE_NETWORK} drop
    ip daddr != ${address} drop
    ${bridged.length > 0 ? 'icmp type echo-request accept' : ''}
    ${lines(bridged.map((port) => `tcp dport ${port} accept`))}
    goto refuse
  }
  chain to_nodes {
    ip saddr != ${address} drop
    icmp type echo-reply accept
    ${lines(bridged.map((port) => `tcp sport ${port} tcp flags & (syn | ack) != syn accept`))}
    goto refuse
  }
  chain refuse {
    meta l4proto tcp reject with tcp reset
    reject
  }
  chain input {
    type filter hook input priority 0;
    iifname "nodes" drop
  }
  chain output {
    type filter hook output priority 0;
    oifname "world" ct state != related drop
  }
  chain postrouting {
    type nat hook postrouting priority 100;
    oifname "world" masquerade
  }
}
`;
}
