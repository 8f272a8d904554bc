/** Each guest has a /30 subnet of 10.99.0.0/16, where .1 is its gateway and .2 the guest. BRIDGE_NETWORK, at the end, is for the hosts' bridges. */
import { isLoopback } from '../../base/is-loopback.ts';
import { EcsError } from '../contract.ts';

export const GUEST_NETWORK = '10.99.0.0/16';
export const PREFIX_LENGTH = 30;
const GUESTS_MAX = 15_360;
export const BRIDGE_NETWORK = '10.99.240.0/20';
const BRIDGES_MAX = 4_094;
/** Leaves space for the VXLAN header, even in clouds with an MTU of 1,460 bytes. */
export const BRIDGE_MTU = 1_400;

/** Fixed by slirp4netns, the user-space NAT. `node` stands for the node's 127.0.0.1; `sandbox` is where forwarded connections arrive. */
export const SLIRP = { node: '10.0.2.2', dns: '10.0.2.3', sandbox: '10.0.2.100' } as const;
/** Every guest is alone on its link, so all can share one MAC address. A clone then finds the device that its source has configured. */
export const GUEST_MAC = '52:54:00:99:00:02';
/** The same on every node, so that a migrated guest still reaches its gateway. */
export const GATEWAY_MAC = '52:54:00:99:00:01';

export function freeAddress(taken: ReadonlySet<string>): string {
  for (let i = 0; i < GUESTS_MAX; i++) {
    const address = `10.99.${i >> 6}.${(i % 64) * 4 + 2}`;
    if (!taken.has(address)) return address;
  }
  throw new EcsError('NoRoom', `a cluster can have ${GUESTS_MAX} guests`);
}

export function freeBridgeAddress(taken: Pick<ReadonlySet<string>, 'has'>): string {
  for (let i = 1; i <= BRIDGES_MAX; i++) {
    const address = `10.99.${240 + (i >> 8)}.${i % 256}`;
    if (!taken.has(address)) return address;
  }
  throw new EcsError('NoRoom', `a cluster can have ${BRIDGES_MAX} bridges`);
}

/** MAC address on the bridges. It is derived from the IP address, so ARP caches stay valid after a migration or a restart. */
export const macOf = (address: string): string =>
  ['02', '66', ...address.split('.').map((byte) => Number(byte).toString(16).padStart(2, '0'))].join(':');

export const gatewayOf = (address: string): string => address.replace(/\d+$/, (last) => String(Number(last) - 1));

const BYTE = '(25[0-5]|2[0-4]\\d|1\\d\\d|[1-9]?\\d)';
const NETWORK = new RegExp(`^${BYTE}(\\.${BYTE}){3}(/(3[0-2]|[12]?\\d))?$`);

export const isNetwork = (text: string): boolean => NETWORK.test(text);

/** Whether all addresses of `inner` are in `outer`. */
export function contains(outer: string, inner: string): boolean {
  const [a, b] = [outer, inner].map((network) => {
    const [address, length = '32'] = network.split('/');
    return {
      bits: address!.split('.').reduce((bits, byte) => bits + Number(byte).toString(2).padStart(8, '0'), ''),
      length: Number(length),
    };
  });
  return a!.length <= b!.length && b!.bits.startsWith(a!.bits.slice(0, a!.length));
}

export const startsInLoopback = (network: string): boolean => isLoopback(network.split('/')[0]!);
