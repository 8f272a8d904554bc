/**
 * The network bridge of one host. It connects the host, its guests and, over VXLAN, the bridges of other hosts.
 *
 * The bridge lives in a sandbox's network namespace. The host only gets the device `feitian` (a veth, whose other end is `computer`), with an address
 * and a route, which the kernel removes with the sandbox.
 */

import { readFile } from 'node:fs/promises';
import { isLoopback } from '../../base/is-loopback.ts';
import { runProgram } from '../../base/run-program.ts';
import { EcsError } from '../contract.ts';
import { BRIDGE_MTU, contains, GUEST_NETWORK, macOf } from '../core/addresses.ts';
import { isRoot, Sandbox, TOOLS_PATH } from '../keeper/sandbox.ts';

/** Name of the Linux bridge device in the sandbox. */
export const SWITCH = 'switch';
const DEVICE = 'feitian';
const VXLAN = 'vxlan id 1099 dstport 4789';
/** VXLAN floods frames with an unknown destination to every peer listed under this MAC address. */
const FLOOD_MAC = '00:00:00:00:00:00';

/** Runs `ip` in the host's network namespace. */
export async function ip(command: string): Promise<string> {
  return (await runProgram('ip', command.split(' '), { timeoutMs: 30_000, env: { PATH: TOOLS_PATH } })).stdout;
}

export class Bridge {
  readonly sandbox: Sandbox;
  #peers: readonly string[] = [];

  private constructor(sandbox: Sandbox) {
    this.sandbox = sandbox;
  }

  /** `address`: this host's address in the guest network. `host`: the address at which other hosts reach it. Errors: NotPossible. */
  static async open(address: string, host: string): Promise<Bridge> {
    await assertCanBridge();
    if (await hasRoute()) throw new EcsError('NotPossible', 'this host already has an ECS bridge, perhaps of another cluster');
    const sandbox = await Sandbox.open();
    try {
      const [netns, prefixLength] = [`netns ${sandbox.pid}`, GUEST_NETWORK.split('/')[1]];
      await ip(`link add name ${DEVICE} address ${macOf(address)} mtu ${BRIDGE_MTU} type veth peer name computer ${netns}`);
      // The tunnel's UDP socket stays in the network namespace in which the device is created.
      if (!isLoopback(host)) await ip(`link add name tunnel ${netns} mtu ${BRIDGE_MTU} type ${VXLAN} local ${host}`);
      const ports = ['computer', ...(isLoopback(host) ? [] : ['tunnel'])].map((port) => `link set ${port} master ${SWITCH} up\n`);
      await sandbox.run(['ip', '-batch', '-'], `link add name ${SWITCH} up type bridge\n${ports.join('')}`);
      await ip(`address add ${address}/${prefixLength} dev ${DEVICE}`);
      await ip(`link set ${DEVICE} up`);
      return new Bridge(sandbox);
    } catch (error) {
      await sandbox.close();
      throw error;
    }
  }

  /** Sets the VXLAN peers to the hosts of the other bridges. Calls must not overlap. */
  async connect(hosts: readonly string[]): Promise<void> {
    const change = (verb: string, these: readonly string[], without: readonly string[]): string[] =>
      these.filter((host) => !without.includes(host)).map((host) => `fdb ${verb} ${FLOOD_MAC} dev tunnel dst ${host}\n`);
    const commands = [...change('append', hosts, this.#peers), ...change('delete', this.#peers, hosts)];
    if (commands.length > 0) await this.sandbox.run(['bridge', '-batch', '-'], commands.join(''));
    this.#peers = hosts;
  }

  /** Deletes the devices explicitly. The kernel would do so too, but later, perhaps after a new bridge has started. */
  async close(): Promise<void> {
    // This fails if the sandbox has ended, or has no tunnel.
    await this.sandbox.run(['ip', '-batch', '-'], 'link delete computer\nlink delete tunnel\n').catch(() => {});
    await this.sandbox.close();
  }
}

/** Whether this host has a route through a bridge. */
export async function hasRoute(): Promise<boolean> {
  return (await readFile('/proc/net/route', 'utf8')).includes(`\n${DEVICE}\t`);
}

/** Checks for root, and that the bridge would not hide a network that the host uses. Errors: NotPossible. */
export async function assertCanBridge(): Promise<void> {
  if (!isRoot || process.platform !== 'linux') throw new EcsError('NotPossible', 'the ECS bridge needs root, on Linux');
  const routes: { dst: string; dev?: string }[] = JSON.parse(await ip('-4 -json route show table all'));
  const overlaps = (dst: string): boolean => dst !== 'default' && (contains(dst, GUEST_NETWORK) || contains(GUEST_NETWORK, dst));
  const route = routes.find(({ dst, dev }) => dev !== DEVICE && overlaps(dst));
  if (route)
    throw new EcsError(
      'NotPossible',
      `this host has a route to ${route.dst}, which a bridge to ${GUEST_NETWORK} would hide; do without the bridge, and reach guests through the router`,
    );
}
