import { type Logger, silentLogger } from '../../base/log.ts';
import { createKuafuClient } from '../client.ts';
import { normalizeHost, type PortRange, type RemoteProxy } from '../core/proxy-route.ts';
import type { Guard, Identity } from '../guard-contract.ts';
import { kuafuProxyService } from '../proxy-contract.ts';
import { implement, serve } from '../server.ts';
import type { TlsMaterial } from '../tls-contract.ts';
import { listenAtPath } from '../transports/unix.ts';
import { Channels } from './channels.ts';
import { Dialer } from './dialer.ts';
import { openInboundChannel } from './inbound.ts';
import { LocalChannel } from './local-channel.ts';

export interface ProxyOptions {
  /** The address for processes on this host, `unix:///path`. Only its owner can access the file. */
  local: string;
  /** The address for other proxies, `tcp://host:port` or `tls://host:port`. Port 0 picks a free one. */
  listen: string;
  /** Names and IP addresses under which this host's processes are called. Other hosts can reach nothing else through this proxy. */
  hosts: readonly string[];
  /** Ports of this host that other hosts may reach through this proxy. @default all */
  ports?: readonly PortRange[];
  /** The currently known proxies of other hosts, by host name. */
  others: () => ReadonlyMap<string, RemoteProxy>;
  /** Decides which other proxies may connect. */
  guard: Guard | 'none';
  cluster: string;
  /** The identity with which this proxy calls other proxies. */
  identity?: Identity;
  /** Needed if proxies use TLS. */
  tls?: TlsMaterial;
  log?: Logger;
}

export interface Proxy {
  readonly address: string;
  /** Number of open channels (connections between two processes that this proxy relays), in both directions. */
  readonly channels: number;
  /** Accepts no new channels, lets running calls complete over the open ones, and closes. */
  stop(options?: { graceMs?: number }): Promise<void>;
}

/** Each channel uses one stream, and ten thousand processes may call the same remote host. */
const CHANNELS_MAX = 65_536;
/** Equal to a server's own grace period, because closing a channel fails its calls. */
const GRACE_MS = 5_000;
const LOOPBACK = ['localhost', '127.0.0.1', '::1'];

/** Starts a host's RPC proxy, which multiplexes the connections of all local processes to another host over one connection to its proxy. */
export async function startProxy(options: ProxyOptions): Promise<Proxy> {
  const { local, listen, ports = [{ from: 1, to: 65_535 }], others, guard, cluster, identity, tls, log = silentLogger } = options;
  const hosts = new Set(options.hosts.map(normalizeHost));
  const kuafu = createKuafuClient({ identity, tls, log, proxy: 'none' });
  const dialer = new Dialer({ own: new Set([...hosts, ...LOOPBACK]), others, kuafu, log });
  const channels = new Channels();
  const inbound = { own: hosts, ports, channels, log };
  const server = await serve({
    address: listen,
    implementations: [implement(kuafuProxyService, { open: (request, context) => openInboundChannel(request, context, inbound) })],
    guard,
    cluster,
    tls,
    limits: { callsPerConnectionMax: CHANNELS_MAX, callsMax: CHANNELS_MAX },
    log,
  });
  const reach = dialer.reach.bind(dialer);
  const localListener = await listenAtPath(local, (socket) => void new LocalChannel(socket, { reach, channels, log })).catch(
    async (error: unknown) => {
      await server.close({ graceMs: 0 });
      await kuafu.close();
      throw error;
    },
  );
  log.info({ local, address: server.address, hosts: [...hosts] }, 'proxy.started');

  const stop = async (graceMs: number): Promise<void> => {
    // New channels bypass this proxy from here on. Each open channel gets a go-away at its next frame boundary.
    const closing = localListener.close();
    const serving = server.close({ graceMs });
    await channels.drain(graceMs);
    await Promise.all([closing, serving]);
    await kuafu.close();
    log.info({}, 'proxy.stopped');
  };
  let stopped: Promise<void> | undefined;
  return {
    address: server.address,
    get channels() {
      return channels.size;
    },
    stop: ({ graceMs = GRACE_MS } = {}) => (stopped ??= stop(graceMs)),
  };
}
