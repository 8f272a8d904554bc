import { type Clock, systemClock } from '../base/clock.ts';
import { messageOf } from '../base/errors.ts';
import { type Logger, silentLogger } from '../base/log.ts';
import { RateLimitedLog } from '../base/rate-limited-log.ts';
import { Alarm } from './alarm.ts';
import { type Implementation, KuafuError, type KuafuServer, type ServiceContract, type ServiceHandlers } from './contract.ts';
import { PartialFrameBudget } from './core/partial-frame-budget.ts';
import { UnsentBudget } from './core/unsent.ts';
import type { Guard } from './guard-contract.ts';
import { meterOf, totals } from './meter.ts';
import { REFLECTION_SERVICE } from './reflection-contract.ts';
import { Admission } from './server/admission.ts';
import { ServerConnection } from './server/connection.ts';
import { reflectionOf } from './server/reflection.ts';
import type { ServedMethods, ServerShared } from './server/shared.ts';
import { FRAMES_CHECK_MS } from './server/stalled-frame.ts';
import { UnreadAccount } from './streams/unread.ts';
import type { TlsMaterial } from './tls-contract.ts';
import type { Channel } from './transport.ts';
import { type Transports, transportOf, transportsWith } from './transports/index.ts';
import { refusePeer } from './transports/refuse.ts';

/** Combines a contract with its handlers; `serve` takes any number of them. */
export function implement<S extends ServiceContract>(contract: S, handlers: ServiceHandlers<S>): Implementation {
  return { contract, handlers };
}

/**
 * Returns a wrapper for the handlers of a service whose calls are all idempotent, which reports an outage of its `dependency` as `Unavailable`. It
 * does not matter whether such a call ran, so `notRun` is set to let callers retry until their deadline.
 */
export function unavailableWhile(isOutage: (error: unknown) => boolean, dependency: string) {
  return <Request, Reply>(handle: (request: Request) => Promise<Reply>) =>
    async (request: Request): Promise<Reply> => {
      try {
        return await handle(request);
      } catch (error) {
        if (!isOutage(error)) throw error;
        throw new KuafuError('Unavailable', `${dependency} is not available: ${messageOf(error)}`, {
          cause: error,
          details: { notRun: true },
        });
      }
    };
}

/** Above these limits, a server refuses calls with `Overloaded` instead of queueing them, so that callers can go elsewhere or back off. */
export interface ServerLimits {
  /** Concurrent calls per connection, so that one peer cannot use the whole server. @default 2_048 */
  callsPerConnectionMax?: number;
  /** Concurrent calls on all connections. @default 8_192 */
  callsMax?: number;
  /** Total size of the requests of running calls. @default 512 MiB */
  requestBytesMax?: number;
  /** Stream messages that handlers have not read. Above this, windows shrink and no streams open; at twice this, streams end. @default 256 MiB */
  unreadBytesMax?: number;
  /** Memory for incomplete frames. A frame that does not fit is read, dropped, and refused. @default 512 MiB */
  halfReadBytesMax?: number;
  /** Data that peers have not read. Above this, each connection may queue only a little, and no streams are opened. @default 256 MiB */
  unsentBytesMax?: number;
  /** An idle connection uses about 9 KB. Clusters with more processes than this use proxies. @default 20_000 */
  connectionsMax?: number;
}

export interface ServeOptions {
  /** `tcp://host:port` or `tls://host:port` (port 0 picks a free one), `unix:///path` or `mem://name`. */
  address: string;
  implementations: readonly Implementation[];
  /** Decides which calls are allowed. Required, so that no server is unprotected by mistake; `none`: everybody may call everything. */
  guard: Guard | 'none';
  /** The name of the cluster for which callers must prove their identity. Required with a guard. */
  cluster?: string;
  limits?: ServerLimits;
  log?: Logger;
  clock?: Clock;
  transports?: Transports;
  /** Needed for `tls://`. */
  tls?: TlsMaterial;
  /** With TLS, also accept peers without a certificate. For services that a host needs before it has one. @default false */
  allowsAnonymous?: boolean;
}

/** Interval for rechecking the credentials of running calls, which can outlive them by this long. */
const CALLERS_CHECK_MS = 1_000;
/** Interval of the log entries that sum up repeated protocol violations and refused connections. */
const REPEATS_FLUSH_MS = 10_000;
/** The pause suggested to a refused caller: about the time in which a full server completes many of its calls. */
const RETRY_AFTER_MS = 50;

/** Starts an RPC server for the given services, plus the built-in reflection service. */
export async function serve(options: ServeOptions): Promise<KuafuServer> {
  const { address, implementations, guard, cluster, transports, tls, allowsAnonymous } = options;
  const { limits = {}, log = silentLogger, clock = systemClock } = options;
  if (guard !== 'none' && !cluster) throw new Error('a server with a guard needs a cluster');
  if (implementations.some(({ contract }) => contract.name === REFLECTION_SERVICE))
    throw new Error(`${REFLECTION_SERVICE} is reserved: every server has this service itself`);
  const connections = new Set<ServerConnection>();
  const connectionsMax = limits.connectionsMax ?? 20_000;
  let onIdle: (() => void) | undefined;
  const alarm = new Alarm(clock);
  let closing: Promise<void> | undefined;
  const contracts = implementations.map(({ contract }) => contract);
  const reflection = reflectionOf(contracts, () => (closing ? 'draining' : 'serving'));
  const violations = new RateLimitedLog('kuafu.connection.violated', log);
  const refusals = new RateLimitedLog('kuafu.connection.refused', log);
  const shared: ServerShared = {
    services: new Map([...implementations, reflection].map((implementation) => [implementation.contract.name, methodsOf(implementation)])),
    callsPerConnectionMax: limits.callsPerConnectionMax ?? 2_048,
    callsMax: limits.callsMax ?? 8_192,
    requestBytesMax: limits.requestBytesMax ?? 512 * 1024 * 1024,
    retryAfterMs: RETRY_AFTER_MS,
    clock,
    alarm,
    log,
    violations,
    admission: guard === 'none' ? undefined : new Admission(guard, cluster!),
    calls: 0,
    requestBytes: 0,
    unread: new UnreadAccount(limits.unreadBytesMax),
    partialFrames: new PartialFrameBudget(limits.halfReadBytesMax),
    unsent: new UnsentBudget(limits.unsentBytesMax),
    closed(connection) {
      if (connections.delete(connection)) totals.serverConnections--;
      if (connections.size === 0) onIdle?.();
    },
  };

  const onRefused = (peer: string, reason: string): void => refusals.record(reason, 'warn', { peer, reason });
  const onChannel = (channel: Channel): void => {
    if (connections.size >= connectionsMax) {
      refusePeer(channel, 'too many connections');
      return onRefused(channel.peer, 'too many connections');
    }
    const connection = new ServerConnection(channel, shared);
    connections.add(connection);
    totals.serverConnections++;
    connection.start();
  };
  const listener = await transportOf(address, transportsWith(tls, transports, allowsAnonymous)).listen(address, onChannel, onRefused);
  log.info({ address: listener.address, services: contracts.map(({ name }) => name) }, 'kuafu.serving');

  const checkCallers = (): void => {
    for (const connection of connections) connection.checkCallers();
    alarm.add({ atMs: clock.monotonicMs() + CALLERS_CHECK_MS, due: checkCallers });
  };
  if (shared.admission) checkCallers();
  const checkFrames = (): void => {
    for (const connection of connections) connection.checkFrame();
    alarm.add({ atMs: clock.monotonicMs() + FRAMES_CHECK_MS, due: checkFrames });
  };
  alarm.add({ atMs: clock.monotonicMs() + FRAMES_CHECK_MS, due: checkFrames });
  const flushRepeats = (): void => {
    for (const repeats of [violations, refusals]) repeats.flush();
    alarm.add({ atMs: clock.monotonicMs() + REPEATS_FLUSH_MS, due: flushRepeats });
  };
  flushRepeats();

  const close = async (graceMs: number): Promise<void> => {
    await listener.close();
    const idle = new Promise<void>((resolve) => {
      onIdle = resolve;
    });
    for (const connection of [...connections]) connection.drain();
    const grace = new AbortController();
    if (connections.size > 0) await Promise.race([idle, clock.sleep(graceMs, grace.signal)]).finally(() => grace.abort());
    for (const connection of [...connections]) connection.end();
    alarm.close();
    for (const repeats of [violations, refusals]) repeats.flush();
  };

  return { address: listener.address, close: ({ graceMs = 5_000 } = {}) => (closing ??= close(graceMs)) };
}

function methodsOf({ contract, handlers }: Implementation): ServedMethods {
  return new Map(
    Object.entries(contract.methods).flatMap(([name, method]) => {
      const handler = handlers[name];
      if (!handler) return [];
      return [[name, { what: `${contract.name}.${name}`, method, handler, meter: meterOf('server', contract.name, name) }]];
    }),
  );
}

export { assertMay } from './server/assert-may.ts';
