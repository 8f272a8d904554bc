/**
 * The reverse proxy. Sends each request to an instance of the service that its Host header names, preferring the version that the traffic split chose
 * for it. If the instance is unreachable, dies or hangs ("is frozen") before it responds, a repeatable request is retried on another one. Without any
 * instance, the request waits briefly for one, and longer if the service is autoscaled down to zero. The router counts requests in flight per
 * instance and per service (`open`, with waiting ones), and records response times and errors for rollouts.
 */
import { EventEmitter, once } from 'node:events';
import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import type { Logger } from '../base/log.ts';
import { statusClass } from '../base/measure-requests.ts';
import { collectOnScrape, createMetrics } from '../base/metrics.ts';
import { type AttemptFailure, mayRepeat, proxyRequest } from './attempt.ts';
import { chooseInstance } from './core/choose.ts';
import { requestHeaders } from './core/headers.ts';
import { targetOf } from './core/host.ts';
import { isNoLongerPrimary, tcpTargetsOf } from './core/primary.ts';
import { RecentResponses } from './core/recent-responses.ts';
import type { Instance, Service, Services } from './core/services.ts';
import { isForTables, TABLE_FRONTENDS } from './core/table-frontends.ts';
import { forward, resetConnection } from './forward.ts';
import { FrozenDetector, type WaitingRequest } from './frozen.ts';
import { ROUTER_METRICS } from './metrics.ts';
import { Pools } from './pools.ts';
import { answerProblem, BAD_REQUEST, connectionLost, invalidResponse, NO_SERVICE, noInstance, type Problem } from './problem.ts';
import { ReplayableBody } from './replayable-body.ts';
import { clientOf, hasBody, hasSeveralHosts, hostOf } from './request.ts';
import { closingResponse, tunnel, type Upgrade } from './tunnel.ts';
import { isH2cUpgrade, withoutUpgrade } from './without-upgrade.ts';

/** How long a request waits for an instance: about the time that a service on one node needs for a new version. */
const WAIT_MS = 10_000;
/** The wait for a service that is scaled to zero: enough for its rollout and for an instance to become healthy. */
const COLD_START_WAIT_MS = 60_000;

export interface RouterOptions {
  services: Services;
  log: Logger;
  /** @default WAIT_MS */
  waitMs?: number;
  /** Called when a request waits for an instance. */
  onWait?(service: Service): void;
  /** Called when an instance is deregistered with requests in flight; `answered` resolves when they have ended. */
  onLeft?(instance: Instance, answered: Promise<void>): void;
}

/** An HTTP request or a TCP connection to pass to an instance, as the retry loop in `#deliverTo` sees it. */
interface Delivery {
  /** The eligible instances. @default all of the service */
  instances?(): ReadonlySet<Instance>;
  /** Whether the client has disconnected. */
  isOver(): boolean;
  /** Makes one attempt. `waiting`: tracks the request until its response begins. Never rejects. */
  send(instance: Instance, waiting: Set<WaitingRequest> | undefined): Promise<AttemptFailure | undefined>;
  /** Whether another instance may be tried after this failure. `sent`: the failed instance may have received the request. */
  mayRepeat(failure: { sent: boolean }): boolean;
  /** The last instance that got the request. */
  instance?: Instance;
}

export class Router {
  readonly responses = new RecentResponses();
  readonly #services: Services;
  readonly #log: Logger;
  readonly #waitMs: number;
  readonly #onWait: ((service: Service) => void) | undefined;
  readonly #pools: Pools;
  readonly #frozen = new FrozenDetector();
  readonly #changes = new EventEmitter<{ change: [] }>().setMaxListeners(0);
  readonly #tunnels = new Set<Duplex>();
  readonly #forwarded = new Map<Socket, Instance>();
  readonly #metrics = createMetrics(ROUTER_METRICS);
  readonly #stopReporting: () => void;
  #requests = 0;

  constructor({ services, log, waitMs = WAIT_MS, onWait, onLeft = () => {} }: RouterOptions) {
    this.#services = services;
    this.#log = log;
    this.#waitMs = waitMs;
    this.#onWait = onWait;
    this.#pools = new Pools(onLeft);
    this.#stopReporting = collectOnScrape(this.#metrics.underWay, () =>
      [...services.instances()].map(({ application, role, inFlight }) => ({ labels: { application, service: role }, value: inFlight })),
    );
  }

  /** Call this after instances were added or removed, or the primary has changed. */
  changed(): void {
    void this.#pools.load();
    this.responses.follow(this.#services.instances(), performance.now());
    this.#pools.keepOnly(this.#services.instances());
    this.#frozen.check(this.#services.instances(), (instance) => (this.#services.find([instance])?.instances.size ?? 0) > 0);
    this.#changes.emit('change');
  }

  serve(server: Server): void {
    server.on('request', (request, response) => void this.#answer(request, response));
    server.on('upgrade', (request, socket, head) => {
      if (isH2cUpgrade(request)) withoutUpgrade(server, { request, socket, head });
      else void this.#upgrade({ request, socket, head });
    });
  }

  /** Closes upgraded and TCP connections, which would not end by themselves. */
  endTunnels(): void {
    for (const socket of this.#tunnels) socket.destroy();
  }

  async close(): Promise<void> {
    this.#stopReporting();
    await this.#pools.destroy();
  }

  async #answer(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const startedMs = performance.now();
    const { host, path } = targetOf(request.url!, hostOf(request));
    const service =
      this.#services.at(host) ?? (isForTables(request.headers['x-amz-target']) ? this.#services.find([TABLE_FRONTENDS]) : undefined);
    const body = hasBody(request) ? new ReplayableBody(request) : undefined;
    const headers = requestHeaders(request.rawHeaders, clientOf(request, host));
    const delivery: Delivery = {
      isOver: () => response.destroyed,
      mayRepeat: (failure) => mayRepeat(request, failure, body),
      send: (instance, waiting) =>
        proxyRequest(this.#pools.to(instance), { method: request.method!, path, headers, body, response, waiting }),
    };
    const open = { delivery, startedMs };
    this.responses.open.add(open);
    const problem = hasSeveralHosts(request) ? BAD_REQUEST : await this.#deliver(service, delivery);
    this.responses.open.delete(open);
    if (problem && !response.destroyed) answerProblem(response, problem);
    body?.release();
    this.#count(service, delivery, response.writableEnded ? response.statusCode : undefined);
    const ms = performance.now() - startedMs;
    if (service) this.#metrics.requestSeconds.observe(labelsOf(service), ms / 1_000);
    // Also recorded if the client gave up: the time is then a lower bound.
    if (delivery.instance) this.responses.note(delivery.instance, response.statusCode, ms);
  }

  async #upgrade({ request, socket, head }: Upgrade): Promise<void> {
    const { host, path } = targetOf(request.url!, request.headers.host);
    const service = this.#services.at(host);
    const headers = requestHeaders(request.rawHeaders, clientOf(request, host));
    socket.on('error', () => {});
    this.#tunnels.add(socket);
    const delivery: Delivery = {
      isOver: () => socket.destroyed,
      mayRepeat: (failure) => mayRepeat(request, failure),
      send: (instance) => tunnel({ request, socket, head }, instance, { path, headers }),
    };
    const problem = hasSeveralHosts(request) ? BAD_REQUEST : await this.#deliver(service, delivery);
    this.#tunnels.delete(socket);
    if (problem) answerProblem(closingResponse({ request, socket }), problem);
    this.#count(service, delivery, problem?.status ?? 101);
  }

  /** Connects a TCP connection to an instance, until either side ends it or another instance takes over as the primary. */
  async forward(service: Service, socket: Socket): Promise<void> {
    socket.on('error', () => {});
    this.#tunnels.add(socket);
    const send = async (instance: Instance): Promise<AttemptFailure | undefined> => {
      const cutIfReplaced = (): unknown => isNoLongerPrimary(instance, service) && resetConnection(socket);
      this.#changes.on('change', cutIfReplaced);
      this.#forwarded.set(socket, instance);
      const failure = await forward(socket, instance, () => this.#otherInstances(instance, service));
      this.#forwarded.delete(socket);
      this.#changes.off('change', cutIfReplaced);
      return failure;
    };
    const delivery: Delivery = { instances: () => tcpTargetsOf(service), isOver: () => socket.destroyed, mayRepeat: () => true, send };
    const problem = await this.#deliver(service, delivery);
    this.#tunnels.delete(socket);
    if (problem) resetConnection(socket);
    this.#count(service, delivery, problem?.status ?? 101);
  }

  /** The service's other instances, including deregistered ones that still have TCP connections, such as a lagging standby. */
  #otherInstances(instance: Instance, { application, role, instances }: Service): Instance[] {
    const addressOf = ({ host, port }: Instance): string => `${host}:${port}`;
    const connected = [...this.#forwarded.values()].filter((each) => each.application === application && each.role === role);
    const byAddress = new Map([...instances, ...connected].map((each) => [addressOf(each), each]));
    byAddress.delete(addressOf(instance));
    return [...byAddress.values()];
  }

  async #deliver(service: Service | undefined, delivery: Delivery): Promise<Problem | undefined> {
    if (!service) return NO_SERVICE;
    service.requests++;
    service.open++;
    try {
      return await this.#deliverTo(service, delivery);
    } finally {
      service.open--;
    }
  }

  async #deliverTo(service: Service, delivery: Delivery): Promise<Problem | undefined> {
    const { instances = () => service.instances, isOver, send } = delivery;
    await this.#pools.load();
    const tried = new Set<Instance>();
    const isMeant = service.split?.next();
    // A request moves off a frozen instance only once, so that a request that freezes instances cannot freeze them all.
    let mayMove = true;
    const isScaledToZero = service.isScaled && service.instances.size === 0;
    const untilMs = performance.now() + (isScaledToZero ? COLD_START_WAIT_MS : this.#waitMs);
    while (!isOver()) {
      const nowMs = performance.now();
      const instance = chooseInstance({ instances: instances() }, { tried, isMeant }, nowMs);
      if (!instance) {
        if (nowMs >= untilMs) return noInstance(service);
        this.#onWait?.(service);
        await once(this.#changes, 'change', { signal: AbortSignal.timeout(Math.ceil(untilMs - nowMs)) }).catch(() => {});
        continue;
      }
      if (tried.size > 0) this.#metrics.retries.inc(labelsOf(service));
      delivery.instance = instance;
      instance.lastRequest = ++this.#requests;
      instance.inFlight++;
      const failure = await send(instance, mayMove ? this.#frozen.waitingFor(instance) : undefined);
      instance.inFlight--;
      if (!failure) return undefined;
      if (failure.kind === 'invalid') return BAD_REQUEST;
      const { application, role, host, port } = instance;
      if (failure.kind === 'badAnswer') {
        this.#log.warn({ application, role, host, port, error: failure.error.message }, 'router.bad_answer');
        return invalidResponse(service, failure.error);
      }
      const repeated = delivery.mayRepeat(failure);
      this.#log.info({ application, role, host, port, repeated, error: failure.error.message }, 'router.instance_failed');
      instance.failedAtMs = performance.now();
      if (!repeated) return connectionLost(service);
      if (failure.frozen) mayMove = false;
      tried.add(instance);
    }
    return undefined;
  }

  #count(service: Service | undefined, { instance }: Delivery, status: number | undefined): void {
    const { application = '', role = '' } = service ?? {};
    this.#metrics.requests.inc({ application, service: role, version: instance?.version ?? '', status: statusClass(status) });
  }
}

const labelsOf = ({ application, role }: Service) => ({ application, service: role });
