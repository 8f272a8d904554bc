/**
 * Takes the router's process out of the connections from this host to a database's primary. Clients use the router's address as always, and the
 * kernel forwards their packets. A connection that no rule matches reaches the router, so the bypass is never needed to connect.
 *
 * The router stays in control: it aborts these connections whenever it would end its own, and its rules expire unless it renews them.
 */
import { isIPv4 } from 'node:net';
import { systemClock } from '../../base/clock.ts';
import type { Logger } from '../../base/log.ts';
import { type Loop, startLoop } from '../../base/loop.ts';
import { reachableHost } from '../../base/reachable-host.ts';
import { applicationOf, PRIMARY_ROLE } from '../../rds/contract.ts';
import { hasTable, removeTable, removeTablesWith, writeTable } from '../../sandbox/client.ts';
import { nextRoute, type PrimaryRoute, type Probe } from '../core/bypass.ts';
import { primaryOf } from '../core/primary.ts';
import type { Instance, Service } from '../core/services.ts';
import { bypassProblem, findPath } from './probe.ts';
import { bypassChains, claimOf, LEASE_MS } from './rules.ts';
import { abortBypassed } from './sockets.ts';

const TABLE = 'router';
const RENEW_MS = LEASE_MS / 3;

/** Other ports need the router, which balances their connections and counts them for draining and autoscaling. */
export const mayBypass = ({ application, role }: Service): boolean => application.startsWith(applicationOf('')) && role === PRIMARY_ROLE;

export interface BypassOptions {
  /** The router's data directory, which names its table. */
  directory: string;
  /** The local address that the router listens on. */
  host: string;
  /** The ports that it listens on. A port that it could not open belongs to another program. */
  ports(): ReadonlyMap<number, Service>;
  log: Logger;
}

export class Bypass {
  readonly #options: BypassOptions;
  readonly #hosts: readonly string[];
  readonly #routes = new Map<number, PrimaryRoute>();
  readonly #probes = new WeakMap<Instance, Probe>();
  readonly #applying: Loop;
  readonly #probing: Loop;
  /** The ports that are free of the rules and connections of earlier routers. */
  #claimed: readonly number[] = [];
  #written = { chains: '', atMs: 0 };
  #isSupported: boolean | undefined;
  #isStopped = false;

  constructor(options: BypassOptions) {
    this.#options = options;
    const { host, log } = options;
    this.#hosts = [...new Set(reachableHost(host) === host ? [host] : ['127.0.0.1', reachableHost(host)])].filter(isIPv4);
    // Two loops, so that the probe of a dead host never delays fencing.
    this.#applying = startLoop({ name: 'bypass.apply', intervalMs: 1_000, clock: systemClock, log, round: () => this.#apply() });
    this.#probing = startLoop({ name: 'bypass.probe', intervalMs: RENEW_MS, clock: systemClock, log, round: () => this.#probeAll() });
  }

  /** Call this after a change of the ports or instances. */
  changed(): void {
    this.#applying.wake();
  }

  /** Ends all bypassed connections. Call it before the ports are released to the next router. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    void this.#probing.stop();
    await this.#applying.stop();
    await this.#apply().catch((error) => this.#options.log.warn({ error }, 'bypass.not_removed'));
  }

  #services(): Map<number, Service> {
    return new Map(this.#isStopped ? [] : [...this.#options.ports()].filter(([, service]) => mayBypass(service)));
  }

  #instances(): Set<Instance> {
    const primaries = [...this.#services().values()].flatMap((service) => primaryOf(service) ?? []);
    return new Set([...primaries, ...[...this.#routes.values()].map(({ instance }) => instance)]);
  }

  async #apply(): Promise<void> {
    if (this.#services().size > 0) this.#isSupported ??= await this.#checkSupport();
    if (!this.#isSupported) return;
    for (const instance of this.#instances()) if (!this.#probes.has(instance)) void this.#probe(instance);
    const services = this.#services();
    await this.#claim([...services.keys()]);
    for (const port of new Set([...services.keys(), ...this.#routes.keys()])) {
      const route = nextRoute(port, this.#routes.get(port), services.get(port), (instance) => this.#probes.get(instance));
      if (route) this.#setRoute(route);
    }
    const fenced = (): number[] => [...this.#routes.values()].filter(({ state }) => state === 'fenced').map(({ port }) => port);
    await this.#write().finally(() => abortBypassed(this.#hosts, fenced()));
    if (fenced().length === 0) return;
    for (const port of fenced()) this.#routes.delete(port);
    await this.#write();
    this.changed();
  }

  #setRoute(route: PrimaryRoute): void {
    const { port, to, state, instance } = route;
    if (state !== this.#routes.get(port)?.state) this.#options.log.info({ application: instance.application, port, to }, `bypass.${state}`);
    this.#routes.set(port, route);
  }

  async #checkSupport(): Promise<boolean> {
    const problem = this.#hosts.length === 0 ? 'it needs IPv4' : await bypassProblem();
    if (problem) this.#options.log.info({ because: problem }, 'bypass.off');
    return problem === undefined;
  }

  /** Cleans up after a router that was killed. */
  async #claim(ports: readonly number[]): Promise<void> {
    const added = ports.filter((port) => !this.#claimed.includes(port));
    if (added.length > 0) {
      const claims = this.#hosts.flatMap((host) => added.map((port) => claimOf(host, port)));
      // First while its rules still carry the resets to Postgres, and then for the connections that began meanwhile.
      await abortBypassed(this.#hosts, added);
      if (await removeTablesWith(TABLE, claims)) await abortBypassed(this.#hosts, added);
    }
    this.#claimed = ports;
  }

  async #write(): Promise<void> {
    const { directory } = this.#options;
    const render = (): string => (this.#routes.size === 0 ? '' : bypassChains(this.#hosts, [...this.#routes.values()]));
    const [before, atMs] = [this.#written, performance.now()];
    if (render() === before.chains && (before.chains === '' || atMs - before.atMs < RENEW_MS)) return;
    // A reload of the host's firewall has removed the table. Answers were lost meanwhile, for which clients would wait for ever.
    if (before.chains !== '' && !(await hasTable(directory, TABLE)))
      for (const route of this.#routes.values()) this.#setRoute({ ...route, state: 'fenced' });
    const chains = render();
    await (chains === '' ? removeTable(directory, TABLE) : writeTable(directory, TABLE, chains));
    this.#written = { chains, atMs };
  }

  async #probeAll(): Promise<void> {
    if (this.#isSupported) await Promise.all([...this.#instances()].map((instance) => this.#probe(instance)));
  }

  async #probe(instance: Instance): Promise<void> {
    const last = this.#probes.get(instance) ?? { failures: 0 };
    this.#probes.set(instance, last);
    const path = await findPath(instance);
    this.#probes.set(instance, path ? { path, failures: 0 } : { ...last, failures: last.failures + 1 });
    if (!path || !last.path) this.changed();
  }
}
