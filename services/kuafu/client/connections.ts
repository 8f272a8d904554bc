import { setMaxListeners } from 'node:events';
import { backoffMs } from '../../base/backoff.ts';
import type { Clock } from '../../base/clock.ts';
import { messageOf } from '../../base/errors.ts';
import type { Logger } from '../../base/log.ts';
import type { Random } from '../../base/random.ts';
import type { Alarm } from '../alarm.ts';
import { KuafuError } from '../contract.ts';
import { UnsentBudget } from '../core/unsent.ts';
import { totals } from '../meter.ts';
import type { Channel } from '../transport.ts';
import { type Transports, transportOf } from '../transports/index.ts';
import { ClientConnection, SILENCE_MS_DEFAULT } from './connection.ts';

/** Timeout for connecting and the handshake, because a host that is down does not answer at all. */
const CONNECT_MS_MAX = 3_000;
/** A refused connection costs the peer almost nothing, so retry soon, but not in a loop. */
const CONNECT_BACKOFF = { firstMs: 20, maxMs: 1_000 };
/** Backoff after a peer stopped responding. The OS still accepts connections for a hung process, so each attempt costs its full timeout. */
const SILENT_BACKOFF_MS = 3_000;

interface Endpoint {
  connection?: ClientConnection;
  connecting?: Promise<ClientConnection>;
  /** Number of failed attempts since the last connection. */
  failures: number;
  backoffUntilMs: number;
  lastError?: KuafuError;
}

/**
 * A client's connection pool: one connection per address, created when it is first needed and again after it broke. A connection may go through the
 * host's RPC proxy. If it becomes unresponsive ("silent"), the proxy may be what hangs, so the pool tries a direct route (`detour`).
 */
export class Connections {
  readonly #endpoints = new Map<string, Endpoint>();
  readonly #live = new Set<ClientConnection>();
  readonly #unsent = new UnsentBudget();
  readonly #closing = new AbortController();
  readonly #options: { clock: Clock; random: Random; log: Logger; alarm: Alarm; transports?: Transports; silenceMs?: number };

  constructor(options: { clock: Clock; random: Random; log: Logger; alarm: Alarm; transports?: Transports; silenceMs?: number }) {
    this.#options = options;
    setMaxListeners(0, this.#closing.signal); // one listener for each connection attempt
  }

  /** The open connection to this address, if there is one. */
  ready(address: string): ClientConnection | undefined {
    const connection = this.#endpoints.get(address)?.connection;
    return connection?.open && !this.#shouldBypassProxy(address, connection) ? connection : undefined;
  }

  /** False during the backoff after a failed connection attempt, or while the peer is unresponsive. */
  isUsable(address: string): boolean {
    const endpoint = this.#endpoints.get(address);
    if (!endpoint) return true;
    return endpoint.backoffUntilMs <= this.#options.clock.monotonicMs() && (endpoint.connection?.responsive ?? true);
  }

  /** Concurrent callers share one attempt. During the backoff after a failure, rejects at once with the last error. */
  connect(address: string): Promise<ClientConnection> {
    let endpoint = this.#endpoints.get(address);
    if (!endpoint) {
      this.#forgetOld();
      endpoint = { failures: 0, backoffUntilMs: 0 };
      this.#endpoints.set(address, endpoint);
    }
    if (endpoint.connecting) return endpoint.connecting;
    if (endpoint.connection?.open) {
      if (this.#shouldBypassProxy(address, endpoint.connection)) return this.#bypassProxy(address, endpoint, endpoint.connection);
      return Promise.resolve(endpoint.connection);
    }
    if (endpoint.backoffUntilMs > this.#options.clock.monotonicMs()) return Promise.reject(endpoint.lastError);
    return (endpoint.connecting = this.#connect(address, endpoint, (signal) =>
      transportOf(address, this.#options.transports).connect(address, signal),
    ));
  }

  /** Whether to bypass the RPC proxy: the peer is unresponsive or the proxy is hung, and no direct attempt has failed recently. */
  #shouldBypassProxy(address: string, { detour, responsive: isResponsive }: ClientConnection): boolean {
    if (detour === undefined || (isResponsive && !detour.wanted)) return false;
    return this.#endpoints.get(address)!.backoffUntilMs <= this.#options.clock.monotonicMs();
  }

  /** Replaces the proxied connection `old` by a direct one. On failure, keeps `old`, which may recover. */
  #bypassProxy(address: string, endpoint: Endpoint, old: ClientConnection): Promise<ClientConnection> {
    const { detour } = old;
    if (!detour) return Promise.resolve(old);
    return (endpoint.connecting ??= this.#connect(address, endpoint, (signal) => detour.connect(signal)).then(
      (connection) => {
        old.leave('nothing came, and another way led to the peer');
        return connection;
      },
      (error) => {
        if (!old.open) throw error;
        return old;
      },
    ));
  }

  close(): void {
    this.#closing.abort(new KuafuError('Unavailable', 'the client is closed'));
    for (const connection of [...this.#live]) connection.close('the client is closed');
    this.#endpoints.clear();
  }

  async #connect(address: string, endpoint: Endpoint, open: (signal: AbortSignal) => Promise<Channel>): Promise<ClientConnection> {
    const { clock, random, log, alarm, silenceMs = SILENCE_MS_DEFAULT } = this.#options;
    const nowMs = (): number => clock.monotonicMs();
    const attempt = new AbortController();
    // If `silenceMs`, after which a peer counts as unresponsive, is shorter than usual, shorten this timeout too.
    const timeoutMs = Math.min(CONNECT_MS_MAX, 2 * silenceMs);
    const timeout = { atMs: nowMs() + timeoutMs, due: () => attempt.abort(new Error(`no answer in ${timeoutMs} ms`)) };
    const abort = (): void => attempt.abort(this.#closing.signal.reason);
    this.#closing.signal.addEventListener('abort', abort);
    alarm.add(timeout);
    try {
      this.#closing.signal.throwIfAborted();
      const channel = await open(attempt.signal);
      const onClosed = (): void => {
        if (this.#live.delete(connection)) totals.clientConnections--;
        if (endpoint.connection === connection) endpoint.connection = undefined;
        if (connection.silent && !endpoint.connection) this.#backOffSilent(address, endpoint);
      };
      const onSilent = (): void => {
        if (endpoint.connection === connection && connection.open && this.#shouldBypassProxy(address, connection))
          this.#bypassProxy(address, endpoint, connection).catch(() => {});
      };
      const connection = new ClientConnection({ channel, unsent: this.#unsent, alarm, nowMs, onClosed, onSilent, silenceMs });
      this.#live.add(connection);
      totals.clientConnections++;
      attempt.signal.addEventListener('abort', () => connection.close(messageOf(attempt.signal.reason)));
      if (attempt.signal.aborted) connection.close(messageOf(attempt.signal.reason));
      await connection.handshake();
      endpoint.connection = connection;
      endpoint.failures = 0;
      endpoint.backoffUntilMs = 0;
      return connection;
    } catch (error) {
      endpoint.failures++;
      endpoint.backoffUntilMs = nowMs() + backoffMs(endpoint.failures, random, CONNECT_BACKOFF);
      endpoint.lastError =
        error instanceof KuafuError
          ? error
          : new KuafuError('Unavailable', `no connection to ${address}: ${messageOf(error)}`, { cause: error });
      log.debug({ address, failures: endpoint.failures, err: error }, 'kuafu.connect.failed');
      throw endpoint.lastError;
    } finally {
      alarm.remove(timeout);
      this.#closing.signal.removeEventListener('abort', abort);
      endpoint.connecting = undefined;
    }
  }

  #backOffSilent(address: string, endpoint: Endpoint): void {
    endpoint.failures++;
    endpoint.backoffUntilMs = this.#options.clock.monotonicMs() + SILENT_BACKOFF_MS;
    endpoint.lastError = new KuafuError('Unavailable', `no connection to ${address}: it fell silent a moment ago`);
  }

  /** A restarted process can have another port, so addresses accumulate. Once there are many, drop those without a connection. */
  #forgetOld(): void {
    if (this.#endpoints.size < 1_000) return;
    for (const [address, endpoint] of this.#endpoints) if (!endpoint.connection && !endpoint.connecting) this.#endpoints.delete(address);
  }
}
