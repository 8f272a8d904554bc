import { once } from 'node:events';
import { connect, createServer, type Server, type Socket } from 'node:net';
import { joinSockets } from '../base/join-sockets.ts';
import type { Logger } from '../base/log.ts';
import type { HealthCheck, Policy } from './contract.ts';
import { checkIntervalTicks, chooseTarget, reasonToCut, TICK_MS, TICKS } from './core/servers.ts';
import { Upstream } from './upstream.ts';

const TCP_OPTIONS = { allowHalfOpen: true, noDelay: true, keepAlive: true, keepAliveInitialDelay: 15_000 };
/** How long a new connection waits for a target. A switchover or a restart takes less. */
const HOLD_TICKS = 10;
/** Checks stop when there was no connection for this long, so a host puts no load on servers that it does not use. */
const IDLE_TICKS = 30;

export interface BalancerOptions {
  /** The port of the servers. */
  port: number;
  policy: Policy;
  createCheck(host: string): HealthCheck;
  onCut?(reason: 'demoted' | 'silent' | 'no_target', connections: number): void;
  /** For a balancer in its client's process: it does nothing without connections, so that the process can exit. */
  isEmbedded?: boolean;
  log: Logger;
}

/** A TCP proxy to one service that runs on several hosts. The caller makes `listener` listen. */
export class Balancer {
  readonly listener: Server = createServer(TCP_OPTIONS, (client) => this.#accept(client));
  readonly #options: BalancerOptions;
  /** The clients that have no server yet, with the tick of their arrival. */
  readonly #held = new Map<Socket, number>();
  #listed: Upstream[] = [];
  /** Also has the servers that are no longer listed, for as long as they have connections. */
  readonly #upstreams = new Map<string, Upstream>();
  #target: Upstream | undefined;
  #timer: NodeJS.Timeout | undefined;
  #clients = 0;
  #ticks = 0;
  #usedAtTick = 0;
  #isClosed = false;

  constructor(options: BalancerOptions) {
    this.#options = options;
    if (options.isEmbedded) this.listener.unref();
  }

  get status(): { target: string | undefined; lacksTarget: boolean; connections: [host: string, count: number][] } {
    const connections = [...this.#upstreams.values()].map(({ host, sockets }): [string, number] => [host, sockets.size]);
    return { target: this.#target?.host, lacksTarget: this.#timer !== undefined && !this.#target, connections };
  }

  /** @param hosts in order of preference */
  setHosts(hosts: readonly string[]): void {
    this.#listed = hosts.map((host) => this.#upstreams.get(host) ?? this.#add(host));
    this.#decide();
  }

  close(): void {
    this.#isClosed = true;
    this.listener.close();
    this.#stopChecking();
    for (const client of this.#held.keys()) reset(client);
    for (const { sockets } of this.#upstreams.values()) sockets.forEach(reset);
  }

  #add(host: string): Upstream {
    const upstream = new Upstream(host, this.#options.createCheck(host), () => this.#decide());
    this.#upstreams.set(host, upstream);
    if (this.#timer) void upstream.check();
    return upstream;
  }

  #accept(client: Socket): void {
    this.#clients++;
    client
      .on('error', () => {})
      .once('close', () => {
        this.#held.delete(client);
        if (--this.#clients === 0 && this.#options.isEmbedded) this.#stopChecking();
      });
    // Otherwise a frozen server would keep the connection half-open.
    if (this.#options.isEmbedded) client.unref().once('end', () => client.destroy());
    this.#usedAtTick = this.#ticks;
    if (!this.#timer) {
      this.#timer = setInterval(() => this.#tick(), TICK_MS).unref();
      for (const upstream of this.#listed) void upstream.check();
    }
    if (this.#target) void this.#forward(client, this.#target, this.#ticks);
    else this.#held.set(client, this.#ticks);
  }

  async #forward(client: Socket, upstream: Upstream, arrivalTick: number): Promise<void> {
    const { port } = this.#options;
    const socket = connect({ host: upstream.host, port, ...TCP_OPTIONS });
    if (this.#options.isEmbedded) socket.unref();
    upstream.sockets.add(socket);
    socket.on('error', () => {}).once('close', () => upstream.sockets.delete(socket));
    const signal = AbortSignal.timeout(TICKS.suspect * TICK_MS);
    try {
      await once(socket, 'connect', { signal });
      if (client.destroyed) socket.destroy();
      else joinSockets(client, socket, reset);
    } catch (error) {
      socket.destroy();
      if (this.#isClosed || client.destroyed) return reset(client);
      if (!signal.aborted) upstream.noteFailure(error);
      // Nothing was sent yet, so another server can take the client. The same one is tried again at the next tick.
      this.#held.set(client, arrivalTick);
      if (this.#target !== upstream) this.#releaseHeld();
    }
  }

  #tick(): void {
    const { policy, onCut } = this.#options;
    this.#ticks++;
    for (const [client, arrivalTick] of this.#held) {
      if (this.#ticks - arrivalTick <= HOLD_TICKS) continue;
      this.#held.delete(client);
      reset(client);
      onCut?.('no_target', 1);
    }
    for (const upstream of this.#upstreams.values()) {
      const hasConnections = upstream.sockets.size > 0;
      if (hasConnections) this.#usedAtTick = this.#ticks;
      if (hasConnections || this.#listed.includes(upstream))
        upstream.tick(checkIntervalTicks(policy, hasConnections || [this.#target, this.#listed[0]].includes(upstream), this.#target));
      else {
        upstream.forget();
        this.#upstreams.delete(upstream.host);
      }
    }
    if (this.#ticks - this.#usedAtTick > IDLE_TICKS) this.#stopChecking();
    this.#decide();
    this.#releaseHeld();
  }

  #decide(): void {
    const { policy, onCut, log } = this.#options;
    const before = this.#target;
    const target = (this.#target = chooseTarget(policy, this.#listed, before));
    for (const upstream of this.#upstreams.values()) {
      const { host, sockets } = upstream;
      const reason = reasonToCut(policy, upstream, target);
      if (!reason || sockets.size === 0) continue;
      log.warn({ host, reason, connections: sockets.size }, 'balancer.connections_cut');
      onCut?.(reason, sockets.size);
      sockets.forEach(reset);
      sockets.clear();
    }
    if (target === before) return;
    log.info({ target: target?.host ?? null, servers: this.describeServers() }, 'balancer.target_changed');
    this.#releaseHeld();
  }

  /** The state of each server, by its host. */
  describeServers(): Record<string, string> {
    const describe = ({ health, silentTicks }: Upstream): string =>
      !health || silentTicks >= TICKS.suspect ? 'no answer' : health.kind === 'closed' ? health.reason : health.kind;
    return Object.fromEntries(this.#listed.map((upstream) => [upstream.host, describe(upstream)]));
  }

  #releaseHeld(): void {
    if (!this.#target) return;
    for (const [client, arrivalTick] of this.#held) void this.#forward(client, this.#target, arrivalTick);
    this.#held.clear();
  }

  #stopChecking(): void {
    clearInterval(this.#timer);
    this.#timer = this.#target = undefined;
    for (const upstream of this.#upstreams.values()) upstream.forget();
  }
}

/** A reset discards unsent data, which a server must not get once its network is back. Node cannot reset a socket that is opening or closing. */
function reset(socket: Socket): void {
  if (socket.destroyed || socket.connecting || socket.writableEnded) socket.destroy();
  else socket.resetAndDestroy();
}
