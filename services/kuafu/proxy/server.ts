import { mkdir } from 'node:fs/promises';
import { hostname, networkInterfaces } from 'node:os';
import { join } from 'node:path';
import { messageOf } from '../../base/errors.ts';
import { createLogger, type Logger } from '../../base/log.ts';
import { followService, joinCluster } from '../../nuwa/client.ts';
import type { NuwaClient } from '../../nuwa/contract.ts';
import type { RoleConfig, RunningRole, StartRole } from '../../roles/config-contract.ts';
import { proxiesByHost, type RemoteProxy } from '../core/proxy-route.ts';
import { HOSTS_ATTRIBUTE, PROXY_SERVICE } from '../proxy-contract.ts';
import { startProxy } from './proxy.ts';

export const start: StartRole = (config) => startProxyRole(config);

export interface ProxyRoleOptions {
  /** @default the names and IP addresses of this host (`ownHostAddresses`) */
  hosts?: readonly string[];
  log?: Logger;
}

/** Starts the RPC proxy of a host (one shared connection to each other host) and registers it in Nuwa, where other proxies find it. */
export async function startProxyRole(config: RoleConfig, options: ProxyRoleOptions = {}): Promise<RunningRole> {
  if (!config.node) throw new Error('role kuafu-proxy needs a node');
  const { cluster: name, nuwa, node, identity, guard = 'none' } = config;
  const { hosts = ownHostAddresses(), log = createLogger({ role: PROXY_SERVICE, node: node.id }) } = options;
  await mkdir(config.dataDir, { recursive: true });
  const local = config.proxy ?? `unix://${join(config.dataDir, 'proxy.sock')}`;
  const cluster = await joinCluster({ cluster: name, nuwa, creator: `${PROXY_SERVICE}/${node.id}`, identity, log });
  const directory = new ProxyDirectory(cluster.nuwa, node.id, log);
  const others = () => directory.others;
  const proxy = await startProxy({ local, listen: config.listen, hosts, others, guard, cluster: name, identity, log });
  const registration = await cluster.nuwa.register(PROXY_SERVICE, node.id, {
    address: proxy.address,
    node: node.id,
    rack: node.rack,
    pid: process.pid,
    attributes: { [HOSTS_ATTRIBUTE]: hosts.join(',') },
  });

  const stop = async (): Promise<void> => {
    // From now on, other proxies bypass this one.
    await registration.unregister().catch(() => {});
    await proxy.stop();
    await directory.close();
    await cluster.leave();
  };
  let stopped: Promise<void> | undefined;
  return { address: proxy.address, stop: () => (stopped ??= stop()) };
}

/** The proxies of other hosts, as registered in Nuwa. While Nuwa does not answer, the last known list is used; unknown hosts are called directly. */
class ProxyDirectory {
  readonly #known = new Map<string, RemoteProxy>();
  readonly #closing = new AbortController();
  readonly #following: Promise<{ ended: Promise<void> } | undefined>;
  #byHost: ReadonlyMap<string, RemoteProxy> = new Map();

  /** `ownNodeId`: the node of this proxy, which is left out. */
  constructor(nuwa: NuwaClient, ownNodeId: string, log: Logger) {
    this.#following = followService(nuwa, PROXY_SERVICE, {
      signal: this.#closing.signal,
      log,
      up: ({ instance: node, address, attributes }) => {
        if (node !== ownNodeId) this.#set(node, { node, address, hosts: String(attributes[HOSTS_ATTRIBUTE] ?? '').split(',') });
      },
      down: (node) => this.#set(node, undefined),
    }).catch((error) => {
      if (!this.#closing.signal.aborted) log.error({ reason: messageOf(error) }, 'proxy.directory.failed');
      return undefined;
    });
  }

  get others(): ReadonlyMap<string, RemoteProxy> {
    return this.#byHost;
  }

  async close(): Promise<void> {
    this.#closing.abort();
    await (await this.#following)?.ended;
  }

  #set(node: string, proxy: RemoteProxy | undefined): void {
    if (proxy) this.#known.set(node, proxy);
    else this.#known.delete(node);
    this.#byHost = proxiesByHost(this.#known.values());
  }
}

/** The host's name and the IP addresses of its external interfaces, except link-local ones. */
function ownHostAddresses(): string[] {
  const ipAddresses = Object.values(networkInterfaces()).flatMap((addresses) =>
    (addresses ?? []).filter(({ internal, address }) => !internal && !address.startsWith('fe80:')).map(({ address }) => address),
  );
  return [hostname(), ...new Set(ipAddresses)];
}
