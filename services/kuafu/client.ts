import { setMaxListeners } from 'node:events';
import { backoffMs } from '../base/backoff.ts';
import { type Clock, systemClock } from '../base/clock.ts';
import { hasCode } from '../base/errors.ts';
import { silentLogger } from '../base/log.ts';
import { pause } from '../base/pause.ts';
import { type Random, systemRandom } from '../base/random.ts';
import { currentTrace } from '../base/trace.ts';
import { Alarm } from './alarm.ts';
import { CallAttempt, ConnectionBroken, PeerSilent } from './client/call.ts';
import { Connections } from './client/connections.ts';
import { encodeRequest } from './client/encode-request.ts';
import { InstanceHealth } from './client/instances.ts';
import type { KuafuClientOptions } from './client/options.ts';
import { outcomeOf, retryAfterMs } from './client/outcome.ts';
import { resolveAll } from './client/resolve.ts';
import { ClientStream, StreamAttempt } from './client/stream.ts';
import {
  type AnyMethod,
  type CallOptions,
  type KuafuClient,
  KuafuError,
  type PickRule,
  type Resolver,
  type ServiceClient,
  type ServiceContract,
  type ServiceOptions,
  type StreamMethod,
} from './contract.ts';
import { parseAddress } from './core/address.ts';
import type { UnreadBudget } from './core/credit.ts';
import { NO_DEADLINE_MS } from './core/deadline-wheel.ts';
import { neverRan } from './core/messages.ts';
import { type InstanceChoice, type InstanceStatus, type PickState, pickInstance } from './core/pick.ts';
import { flagsOf } from './core/priority.ts';
import { mayRetry } from './core/retry.ts';
import type { Identity } from './guard-contract.ts';
import { type CallMeter, codeOf, meterOf } from './meter.ts';
import { UnreadAccount } from './streams/unread.ts';
import { transportsThrough } from './transports/proxied.ts';

const TIMEOUT_MS_DEFAULT = 10_000;
/** Pause between attempts of one call: long enough for a process to bind its port, short compared with the default deadline. */
const RETRY_BACKOFF = { firstMs: 40, maxMs: 1_000 };

export function createKuafuClient(options: KuafuClientOptions = {}): KuafuClient {
  return new Client(options);
}

/** The destination and options shared by all calls of one `service(contract, address)` client. */
interface Target {
  address: string;
  /** The identity with which calls are made. */
  identity: Identity | undefined;
  /** The address is a `nuwa://` name, which must be resolved to the addresses of instances. */
  named: boolean;
  manyInstances: boolean;
  pick: PickRule;
  tryTimeoutMs: number;
  elsewhere: readonly string[];
  picks: PickState;
}

/** One method of a service, with its target. */
interface Callee {
  readonly contract: ServiceContract;
  readonly name: string;
  readonly method: AnyMethod;
  readonly meter: CallMeter;
  readonly target: Target;
}

/** One call, with the state carried from attempt to attempt. */
interface Call extends Callee {
  readonly request: unknown;
  readonly options: CallOptions;
  readonly stream: ClientStream | undefined;
  /** The method's name for messages, such as `pangu-master.stat`. */
  readonly what: string;
  readonly idempotent: boolean;
  readonly trace: string | undefined;
  readonly deadlineMs: number;
  /** Deadline for opening the call. A stream may run forever, but opening it is always time-limited. */
  readonly openUntilMs: number;
  /** The current time, cached and refreshed only after an await: reading the clock costs about 1% of a call. */
  nowMs: number;
  tries: number;
  /** Addresses tried in this round. A round tries each instance once without a pause; the next one starts after a backoff. */
  tried: Set<string> | undefined;
  /** Number of tried instances that failed with one of `target.elsewhere`, the error codes that mean "try another instance". */
  declined: number;
  failure: unknown;
  /** The version of the credentials that were sent last. */
  credentialsVersion: number | undefined;
  credentialsResent: boolean;
}

interface AttemptProgress {
  choice: InstanceChoice;
  readonly untilMs: number;
  /** Whether the attempt is counted as pending in `InstanceHealth`, and must be ended there. */
  begun: boolean;
  sent: boolean;
}

/** The RPC client: resolves addresses, picks an instance for each call, and retries failed attempts until the deadline. */
class Client implements KuafuClient {
  readonly #resolver: Resolver | undefined;
  readonly #identity: Identity | undefined;
  readonly #clock: Clock;
  readonly #random: Random;
  readonly #alarm: Alarm;
  readonly #connections: Connections;
  readonly #instances: InstanceHealth;
  readonly #unread: UnreadBudget;
  readonly #closing = new AbortController();
  /** Callbacks that end the waits of `#awaitUntil` when the client closes. */
  readonly #waits = new Set<(why: KuafuError) => void>();
  #closed = false;

  constructor(options: KuafuClientOptions) {
    const { resolver, identity, transports, tls, proxy, silenceMs } = options;
    const { clock = systemClock, random = systemRandom, log = silentLogger } = options;
    this.#unread = new UnreadAccount(options.unreadBytesMax);
    this.#resolver = resolver;
    this.#identity = identity;
    this.#clock = clock;
    this.#random = random;
    this.#alarm = new Alarm(clock);
    setMaxListeners(0, this.#closing.signal); // one listener for each call in backoff
    const clientTransports = transportsThrough(proxy, { tls, transports, log, clock });
    this.#connections = new Connections({ clock, random, log, alarm: this.#alarm, transports: clientTransports, silenceMs });
    this.#instances = new InstanceHealth(() => clock.monotonicMs());
  }

  service<S extends ServiceContract>(contract: S, address: string, options: ServiceOptions = {}): ServiceClient<S> {
    return this.#serviceAs(this.#identity, contract, address, options);
  }

  as(identity: Identity): KuafuClient {
    return {
      service: (contract, address, options = {}) => this.#serviceAs(identity, contract, address, options),
      as: (other) => this.as(other),
      close: async () => {},
    };
  }

  #serviceAs<S extends ServiceContract>(
    identity: Identity | undefined,
    contract: S,
    address: string,
    options: ServiceOptions,
  ): ServiceClient<S> {
    const { pick = 'roundRobin', tryTimeoutMs = Number.POSITIVE_INFINITY, elsewhere = [] } = options;
    const parsed = parseAddress(address);
    const named = parsed.scheme === 'nuwa';
    if (named && !this.#resolver) throw new KuafuError('InvalidRequest', `${address} needs a client with a resolver`);
    const manyInstances = parsed.scheme === 'nuwa' && parsed.instance === undefined;
    const picks = { turn: this.#random.int(1 << 16), current: undefined };
    const target: Target = { address, identity, named, manyInstances, pick, tryTimeoutMs, elsewhere, picks };
    const client: Record<string, (request: unknown, options?: CallOptions) => unknown> = {};
    for (const [name, method] of Object.entries(contract.methods)) {
      const callee = { contract, name, method, meter: meterOf('client', contract.name, name), target };
      client[name] =
        method.kind === 'stream'
          ? (request, callOptions) => this.#stream(callee, method, request, callOptions)
          : (request, callOptions) => this.#call(callee, request, callOptions);
    }
    return client as ServiceClient<S>;
  }

  async close(): Promise<void> {
    if (this.#closed) return;
    this.#closed = true;
    this.#closing.abort();
    this.#connections.close();
    for (const giveUp of [...this.#waits]) giveUp(new KuafuError('Unavailable', 'the client is closed'));
    this.#alarm.close();
  }

  #stream(callee: Callee, method: StreamMethod, request: unknown, options: CallOptions = {}): ClientStream {
    const call = (stream: ClientStream): Promise<unknown> =>
      this.#call(callee, request, { timeoutMs: NO_DEADLINE_MS, ...options, signal: stream.signal }, stream);
    const what = `${callee.contract.name}.${callee.name}`;
    const nowMs = (): number => this.#clock.monotonicMs();
    return new ClientStream({ what, method, meter: callee.meter, unread: this.#unread, nowMs, signal: options.signal, call });
  }

  /** Retries until there is a reply, or an error that must be passed to the caller. */
  async #call(callee: Callee, request: unknown, options: CallOptions = {}, stream?: ClientStream): Promise<unknown> {
    const { contract, name, method, meter, target } = callee;
    const { timeoutMs = TIMEOUT_MS_DEFAULT, tryTimeoutMs = target.tryTimeoutMs, trace = currentTrace() } = options;
    const startedMs = this.#clock.monotonicMs();
    const deadlineMs = startedMs + timeoutMs;
    const call: Call = {
      ...callee,
      request,
      options,
      stream,
      what: `${contract.name}.${name}`,
      idempotent: method.kind === 'unary' && method.idempotent,
      trace,
      deadlineMs,
      openUntilMs: timeoutMs === NO_DEADLINE_MS ? startedMs + TIMEOUT_MS_DEFAULT : deadlineMs,
      nowMs: startedMs,
      tries: 1,
      tried: undefined,
      declined: 0,
      failure: undefined,
      credentialsVersion: undefined,
      credentialsResent: false,
    };
    try {
      for (; ; call.tries++) {
        this.#assertMayTry(call);
        const untilMs = Math.min(call.openUntilMs, call.nowMs + tryTimeoutMs);
        const progress: AttemptProgress = { choice: { address: target.address, othersLeft: false }, untilMs, begun: false, sent: false };
        try {
          const reply = await this.#try(call, progress);
          meter.succeeded(this.#clock.monotonicMs() - startedMs);
          this.#instances.end(progress.choice.address, 'answered');
          return reply;
        } catch (error) {
          const pauseMs = this.#pauseAfter(call, progress, error);
          if (pauseMs === 0) continue;
          await this.#pause(pauseMs, options.signal);
          call.nowMs = this.#clock.monotonicMs();
        }
      }
    } catch (error) {
      meter.failed(codeOf(error), this.#clock.monotonicMs() - startedMs);
      throw error;
    }
  }

  #assertMayTry({ what, options: { signal }, openUntilMs, nowMs, failure }: Call): void {
    if (this.#closed) throw new KuafuError('Unavailable', `${what}: the client is closed`);
    if (signal?.aborted) throw new KuafuError('Cancelled', `${what} was cancelled`, { cause: signal.reason });
    // The last failure is more informative than a timeout.
    if (openUntilMs <= nowMs) throw failure ?? new KuafuError('DeadlineExceeded', `${what}: no time left to call`);
  }

  /** Chooses an instance, connects to it, sends the request and waits for the reply. */
  async #try(call: Call, progress: AttemptProgress): Promise<unknown> {
    const { contract, name, method, meter, target, request, stream, what, idempotent } = call;
    const { signal, attachment, priority } = call.options;
    if (target.named) {
      const timeoutMessage = `no instance of ${target.address} was registered`;
      progress.choice = await this.#awaitUntil(this.#choose(target, call.tried, signal), what, call.openUntilMs, signal, timeoutMessage);
      call.nowMs = this.#clock.monotonicMs();
    }
    const { address, othersLeft } = progress.choice;
    this.#instances.begin(address);
    progress.begun = true;
    let connection = this.#connections.ready(address);
    if (!connection) {
      connection = await this.#awaitUntil(this.#connections.connect(address), what, progress.untilMs, signal);
      call.nowMs = this.#clock.monotonicMs();
    }
    const deadlineMs = idempotent ? progress.untilMs : call.deadlineMs;
    const remainingMs = Math.max(1, Math.round(deadlineMs - call.nowMs));
    const body = encodeRequest(contract.name, name, remainingMs, request, call.trace, attachment);
    call.credentialsVersion = target.identity?.version;
    const slot = connection.slotOf(target.identity);
    progress.sent = true;
    const tryOptions = {
      contract,
      name,
      method,
      meter,
      connection,
      alarm: this.#alarm,
      deadlineMs,
      signal,
      flags: flagsOf(priority),
      slot,
      body,
      attachment,
      idempotent,
      patient: call.options.patient === true && call.tries === 1,
      othersLeft,
    };
    const attempt = stream ? new StreamAttempt(stream, tryOptions) : new CallAttempt(tryOptions);
    return await attempt.promise;
  }

  /** Handles a failed attempt: records it in the instance's health. Returns the delay before a retry, or throws the caller's error if there is none. */
  #pauseAfter(call: Call, { choice, untilMs, begun, sent }: AttemptProgress, error: unknown): number {
    const { target, what, idempotent, stream, deadlineMs, tries } = call;
    const nowMs = this.#clock.monotonicMs();
    call.nowMs = nowMs;
    const connectionFailed = error instanceof ConnectionBroken || error instanceof PeerSilent;
    // The attempt timed out before the call's deadline, or was abandoned for another instance.
    const unanswered =
      error instanceof PeerSilent ||
      (untilMs < deadlineMs && nowMs < deadlineMs && error instanceof KuafuError && error.code === 'DeadlineExceeded');
    const unsent = !sent && error instanceof KuafuError && (error.code === 'Unavailable' || unanswered);
    const isDeclined = idempotent && hasCode(error, ...target.elsewhere);
    // The credentials were rejected and have been renewed since. Such a call never ran, so retry it once.
    if (hasCode(error, 'Unauthenticated') && !call.credentialsResent && call.credentialsVersion !== target.identity?.version) {
      if (begun) this.#instances.end(choice.address, 'answered');
      call.credentialsResent = true;
      return 0;
    }
    const failure = connectionFailed
      ? new KuafuError('Unavailable', `${what}: ${error.message}`, { details: { address: choice.address } })
      : error;
    call.failure = failure;
    const facts = { broke: connectionFailed || unanswered, neverRan: unsent || isDeclined || neverRan(error) };
    if (begun) this.#instances.end(choice.address, outcomeOf(error, facts, unanswered), retryAfterMs(error));
    // The instance is unreachable or unavailable, so its address may be stale. An overloaded instance still has the right address.
    const unreachable = facts.broke || (facts.neverRan && !hasCode(error, 'Overloaded'));
    if (unreachable && target.named && choice.address !== target.address) this.#resolver!.suspect(target.address, choice.address);
    // A stream cannot be replayed once the handler has started to receive it.
    const delivered = stream !== undefined && !stream.outgoing.mayReopen;
    if (delivered || !mayRetry(facts, { idempotent, manyInstances: target.manyInstances, tries })) throw failure;
    const tried = (call.tried ??= new Set());
    tried.add(choice.address);
    if (isDeclined) call.declined++;
    if (choice.othersLeft) return 0;
    if (call.declined >= tried.size) throw failure;
    tried.clear();
    call.declined = 0;
    const pauseMs = Math.max(backoffMs(tries, this.#random, RETRY_BACKOFF), retryAfterMs(error));
    if (nowMs + pauseMs >= call.openUntilMs) throw failure;
    return pauseMs;
  }

  async #choose(target: Target, tried: ReadonlySet<string> | undefined, signal: AbortSignal | undefined): Promise<InstanceChoice> {
    const addresses = await resolveAll(this.#resolver!, target.address, signal);
    const facts: InstanceStatus = {
      tried: (address) => tried?.has(address) ?? false,
      isHealthy: (address) => this.#instances.isHealthy(address) && this.#connections.isUsable(address),
    };
    return pickInstance(target.pick, addresses, facts, target.picks);
  }

  /** Waits for `work`, which other calls share, until this call's deadline at most. The work continues for the other calls. */
  #awaitUntil<T>(
    work: Promise<T>,
    what: string,
    deadlineMs: number,
    signal: AbortSignal | undefined,
    timeoutMessage = 'no connection',
  ): Promise<T> {
    return new Promise((resolve, reject) => {
      const cleanUp = (): void => {
        this.#alarm.remove(deadline);
        this.#waits.delete(giveUp);
        signal?.removeEventListener('abort', onAbort);
      };
      const giveUp = (why: KuafuError): void => {
        cleanUp();
        reject(why);
      };
      const deadline = { atMs: deadlineMs, due: () => giveUp(new KuafuError('DeadlineExceeded', `${what}: ${timeoutMessage} in time`)) };
      const onAbort = (): void => giveUp(new KuafuError('Cancelled', `${what} was cancelled`, { cause: signal?.reason }));
      this.#alarm.add(deadline);
      this.#waits.add(giveUp);
      signal?.addEventListener('abort', onAbort);
      work.then(
        (value) => {
          cleanUp();
          resolve(value);
        },
        (error) => giveUp(error),
      );
    });
  }

  async #pause(ms: number, signal: AbortSignal | undefined): Promise<void> {
    const until = signal ? AbortSignal.any([signal, this.#closing.signal]) : this.#closing.signal;
    await pause(ms, until, { clock: this.#clock }); // the loop checks why the wait ended
  }
}

export { recycleAttachment, recycleWhenSent, takeAttachmentBuffer } from './buffers.ts';
export type { KuafuClientOptions } from './client/options.ts';
export { parseAddress } from './core/address.ts';
export { neverRan } from './core/messages.ts';
export { useHostTls } from './transports/index.ts';
export { useProxy } from './transports/proxied.ts';
