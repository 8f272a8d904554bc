/**
 * The network of one boot of a guest. slirp4netns connects its sandbox (Linux namespaces) to the internet from user space, so the node's own network
 * is unchanged and no root is needed. The firewall is in the sandbox, outside the guest (core/firewall.ts).
 */
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { connect, createServer, type Socket } from 'node:net';
import { text } from 'node:stream/consumers';
import { listenAt } from '../../base/listen-at.ts';
import { FIREWALL_GROUP } from '../../sandbox/contract.ts';
import { ip, SWITCH } from '../bridge/bridge.ts';
import { EcsError } from '../contract.ts';
import { BRIDGE_MTU, BRIDGE_NETWORK, GATEWAY_MAC, gatewayOf, macOf, PREFIX_LENGTH, SLIRP } from '../core/addresses.ts';
import { type FirewallInput, firewallScriptOf } from '../core/firewall.ts';
import { type Program, type Sandbox, startProgram, whileAlive } from './sandbox.ts';

export const BRIDGE = 'guest';
const FORWARD_TRIES = 5;

export class Network {
  /** Resolves if slirp4netns ends. */
  readonly lost: Promise<EcsError>;
  readonly #sandbox: Sandbox;
  readonly #forwards = new Map<number, Promise<number>>();
  #rules = '';
  #bridgePid: number | undefined;

  private constructor(sandbox: Sandbox, slirp: Program) {
    this.#sandbox = sandbox;
    this.lost = slirp.ended.then(() => slirp.failure('its network has ended'));
  }

  static async open(sandbox: Sandbox, firewall: FirewallInput): Promise<Network> {
    const options = ['--configure', '--enable-seccomp', '--ready-fd=1', '--exit-fd=0', `--api-socket=${sandbox.at('slirp')}`];
    // slirp4netns makes the guest's connections. With this group, no rule of the guest opens an address that the node's firewall closes.
    const gid = Number(process.env[FIREWALL_GROUP]) || undefined;
    const slirp = startProgram(['slirp4netns', ...options, String(sandbox.pid), 'world'], gid);
    sandbox.addCleanup(() => slirp.process.stdin.destroy());
    const network = new Network(sandbox, slirp);
    const bridge = `link add ${BRIDGE} address ${GATEWAY_MAC} up type bridge\naddress add ${gatewayOf(firewall.address)}/${PREFIX_LENGTH} dev ${BRIDGE}\n`;
    await Promise.all([
      whileAlive(slirp, 'slirp4netns has failed', once(slirp.process.stdout, 'data')),
      sandbox.run(['sh', '-ec', 'echo 1 >/proc/sys/net/ipv4/ip_forward; exec ip -batch -'], bridge),
      network.applyFirewall(firewall),
    ]);
    return network;
  }

  /** Applies the firewall rules. Calls must not overlap. */
  async applyFirewall(firewall: FirewallInput): Promise<void> {
    const rules = firewallScriptOf(firewall);
    if (rules !== this.#rules) await this.#sandbox.run(['nft', '-f', '/dev/stdin'], rules);
    this.#rules = rules;
  }

  /** Connects the guest to its host's bridge, or disconnects it. `bridge` is the pid of the bridge's sandbox. Calls must not overlap. */
  async plug(address: string, bridge: number | undefined): Promise<void> {
    if (bridge === this.#bridgePid) return;
    this.#bridgePid = undefined;
    await this.#sandbox.run(['ip', 'link', 'delete', 'nodes']).catch(() => {}); // the device does not exist, or disappeared with its bridge
    if (bridge === undefined) return;
    const port = `m${this.#sandbox.pid}`;
    const own = `name nodes netns ${this.#sandbox.pid} address ${macOf(address)} mtu ${BRIDGE_MTU}`;
    await ip(`link add ${own} type veth peer name ${port} netns ${bridge}`);
    await this.#sandbox.run(['ip', 'link', 'set', port, 'master', SWITCH, 'up'], '', bridge);
    // With `arp_notify`, all bridges learn the guest's new location at once.
    const settings = 'cd /proc/sys/net/ipv4; echo 1 >conf/nodes/arp_notify; echo 0 >neigh/nodes/proxy_delay; exec ip -batch -';
    const commands = [
      `address add ${gatewayOf(address)}/32 dev nodes`,
      'link set nodes up',
      `route add ${BRIDGE_NETWORK} dev nodes`,
      `neighbour add proxy ${address} dev nodes`,
    ];
    await this.#sandbox.run(['sh', '-ec', settings], `${commands.join('\n')}\n`);
    this.#bridgePid = bridge;
  }

  /** @returns a port on 127.0.0.1 that is forwarded to this port of the guest */
  forward(port: number): Promise<number> {
    if (!this.#forwards.has(port)) {
      const added = this.#addForward(port);
      this.#forwards.set(port, added);
      added.catch(() => this.#forwards.delete(port));
    }
    return this.#forwards.get(port)!;
  }

  async connect(port: number): Promise<Socket> {
    const socket = connect({ host: '127.0.0.1', port: await this.forward(port), allowHalfOpen: true, noDelay: true });
    await once(socket, 'connect');
    return socket;
  }

  /** Bytes received and sent by the guest since the sandbox started. */
  async traffic(): Promise<{ in: number; out: number }> {
    const devices = await readFile(`/proc/${this.#sandbox.pid}/net/dev`, 'utf8');
    const numbers = /world:(.*)/.exec(devices)![1]!.trim().split(/\s+/).map(Number);
    return { in: numbers[0]!, out: numbers[8]! };
  }

  async #addForward(port: number): Promise<number> {
    for (let attempt = 1; ; attempt++) {
      const own = await freePort();
      const forward = { proto: 'tcp', host_addr: '127.0.0.1', host_port: own, guest_addr: SLIRP.sandbox, guest_port: port };
      const answer = await text(connect(this.#sandbox.at('slirp')).end(JSON.stringify({ execute: 'add_hostfwd', arguments: forward })));
      if ('return' in JSON.parse(answer)) return own;
      if (attempt === FORWARD_TRIES) throw new EcsError('GuestFailed', `port ${port} could not be forwarded: ${answer}`);
    }
  }
}

async function freePort(): Promise<number> {
  const server = createServer();
  const address = await listenAt(server, '127.0.0.1:0');
  await once(server.close(), 'close');
  return Number(address.split(':')[1]);
}
