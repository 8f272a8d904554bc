import { setMaxListeners } from 'node:events';
import { backoffMs } from '../../base/backoff.ts';
import { type Clock, systemClock } from '../../base/clock.ts';
import { hasCode } from '../../base/errors.ts';
import { newId } from '../../base/ids.ts';
import type { Logger } from '../../base/log.ts';
import { pause } from '../../base/pause.ts';
import { systemRandom } from '../../base/random.ts';
import { NuwaError, type NuwaSession } from '../contract.ts';
import type { RequestId } from '../core/tree/command.ts';
import { RequestWindow } from './request-window.ts';
import { isOutage, type NuwaRpc, SILENCE_MS, TRY_TIMEOUT_MS } from './rpc.ts';

/**
 * A client's Nuwa session, and the loop that keeps it alive. In "jeopardy" (Chubby's term) it is unknown whether the session still exists.
 *
 *   live <--reply / no reply for TTL/3--> jeopardy --server says NoSession--> expired
 *
 * A keep-alive is sent every TTL/3, and there is TTL/3 for the reply. If the first server does not answer, others are tried within that time. So when
 * jeopardy is reported, a third of the TTL is left to stop everything that depends on the session. Only a server can say that a session has expired,
 * because its clock decides. A client without a connection stays in jeopardy for any length of time.
 */
export class ClientSession implements NuwaSession {
  readonly id = newId('session');
  readonly ttlMs: number;
  readonly requests = new RequestWindow(this.id);
  readonly #rpc: NuwaRpc;
  readonly #creator: string;
  readonly #log: Logger;
  readonly #clock: Clock;
  readonly #onServers: ((servers: string[] | undefined) => void) | undefined;
  readonly #stopping = new AbortController();
  readonly #ended = new AbortController();
  readonly #listeners = new Set<(state: NuwaSession['state']) => void>();
  #state: NuwaSession['state'] = 'live';
  /** When the last answered keep-alive was sent. The server renewed the session at that time or later. */
  #renewedAtMs = 0;

  constructor(options: {
    rpc: NuwaRpc;
    ttlMs: number;
    creator: string;
    log: Logger;
    clock?: Clock;
    onServers?(servers: string[] | undefined): void;
  }) {
    this.#onServers = options.onServers;
    this.ttlMs = options.ttlMs;
    this.#rpc = options.rpc;
    this.#creator = options.creator;
    this.#log = options.log;
    this.#clock = options.clock ?? systemClock;
    setMaxListeners(0, this.#ended.signal);
  }

  /** Aborts with a NuwaError `NoSession` when the session has expired or the client was closed. */
  get ended(): AbortSignal {
    return this.#ended.signal;
  }

  get state(): NuwaSession['state'] {
    // A suspended process could not run the keep-alive loop, so `#state` may still say `live`. Check the clock too.
    const silentMs = this.#clock.monotonicMs() - this.#renewedAtMs;
    return this.#state === 'live' && silentMs > this.ttlMs ? 'jeopardy' : this.#state;
  }

  onState(listener: (state: NuwaSession['state']) => void): () => void {
    if (typeof listener !== 'function') throw new NuwaError('BadArguments', `a listener must be a function, not ${typeof listener}`);
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  async open(timeoutMs: number, signal?: AbortSignal): Promise<void> {
    const { servers } = await this.#rpc.openSession({ session: this.id, ttlMs: this.ttlMs, creator: this.#creator }, { timeoutMs, signal });
    this.#onServers?.(servers);
    this.#renewedAtMs = this.#clock.monotonicMs();
    void this.#keepAlive();
  }

  /** Runs a write request in this session, under a new request id. */
  async write<T>(call: (id: RequestId) => Promise<T>): Promise<T> {
    try {
      return await this.requests.run(call);
    } catch (error) {
      if (hasCode(error, 'NoSession')) this.#become('expired');
      throw error;
    }
  }

  /**
   * Like `write`, but retries with the same request number until there is a reply or the session has ended. For changes whose result must be known,
   * such as creating a node that blocks other clients.
   */
  writeUntilAnswered<T>(call: (id: RequestId) => Promise<T>): Promise<T> {
    return this.write(async (id) => {
      for (let tries = 1; ; tries++) {
        this.ended.throwIfAborted();
        try {
          return await call(id);
        } catch (error) {
          if (!isOutage(error)) throw error;
        }
        await pause(backoffMs(tries, systemRandom, { maxMs: 1_000 }), this.ended);
      }
    });
  }

  /** Stops the keep-alive loop and closes the session on the server, waiting at most `timeoutMs`. */
  async close(timeoutMs: number): Promise<void> {
    this.#stopping.abort();
    this.#ended.abort(new NuwaError('NoSession', `session ${this.id} was closed`));
    if (this.#state === 'expired') return;
    await this.#rpc.closeSession({ session: this.id }, { timeoutMs }).catch((error: unknown) => {
      this.#log.warn({ err: error, session: this.id }, 'nuwa.session.close-failed'); // the server will expire the session
    });
  }

  async #keepAlive(): Promise<void> {
    const { signal } = this.#stopping;
    const thirdMs = Math.floor(this.ttlMs / 3);
    const tryTimeoutMs = Math.min(TRY_TIMEOUT_MS, Math.ceil(thirdMs / 3));
    // Kuafu pings a server to detect that it hangs. With so short a timeout the keep-alive detects that sooner, so `patient` makes pings rare.
    const patient = tryTimeoutMs <= SILENCE_MS;
    let unansweredSinceMs: number | undefined;
    for (;;) {
      await pause(unansweredSinceMs === undefined ? untilNextMultiple(thirdMs) : thirdMs / 10, signal);
      if (signal.aborted || this.#state === 'expired') return;
      const sentAtMs = this.#clock.monotonicMs();
      try {
        const { servers } = await this.#rpc.keepAlive({ session: this.id }, { timeoutMs: thirdMs, tryTimeoutMs, patient, signal });
        this.#onServers?.(servers);
        this.#renewedAtMs = sentAtMs;
        unansweredSinceMs = undefined;
        this.#become('live');
      } catch (error) {
        if (signal.aborted) return;
        if (hasCode(error, 'NoSession')) return this.#become('expired');
        if (!isOutage(error)) this.#log.error({ err: error, session: this.id }, 'nuwa.session.keep-alive-failed');
        unansweredSinceMs ??= sentAtMs;
        if (this.#clock.monotonicMs() - unansweredSinceMs >= thirdMs) this.#become('jeopardy');
      }
    }
  }

  #become(state: NuwaSession['state']): void {
    if (this.#state === state || this.#state === 'expired') return;
    this.#log[state === 'live' ? 'info' : 'warn']({ session: this.id, from: this.#state, to: state }, 'nuwa.session.state');
    this.#state = state;
    if (state === 'expired') this.#ended.abort(new NuwaError('NoSession', `session ${this.id} expired`));
    for (const listener of [...this.#listeners]) {
      try {
        listener(state);
      } catch (error) {
        this.#log.error({ err: error }, 'nuwa.session.listener-failed');
      }
    }
  }
}

/** All processes of a host share this clock. So their keep-alives arrive together, and a server confirms them in one round of Raft. */
const untilNextMultiple = (ms: number): number => ms - (Number(process.hrtime.bigint() / 1_000_000n) % ms);
