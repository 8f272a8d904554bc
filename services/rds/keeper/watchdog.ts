/**
 * Decides when a database instance is killed and restarted. Postgres is healthy only while a new connection answers a query.
 *
 * A component is *silent* after HANG_MS_MAX without a sign of life. The instance is then killed at once if there are others, so that one of them can
 * take over. A single instance must also be *stalled*: silent and not busy, for IDLE_HANG_MS_MAX. Restarting it while it is overloaded or waits for
 * its disk would lose its connections and caches, and it would face the same load during crash recovery.
 *
 * The watchdog counts ticks instead of clock time, so a pause of the whole host is not taken for a hang.
 */
import { messageOf } from '../../base/errors.ts';
import { pause } from '../../base/pause.ts';
import { HANG_MS_MAX, IDLE_HANG_MS_MAX } from '../core/service.ts';

export const TICK_MS = 500;
/** Shorter failures, such as those of a restart, are not reported. */
const REPORT_AFTER_MS = 5_000;

/** Error codes that mean no answer: a timeout, or a socket whose backlog is full. */
const NO_ANSWER = /^(CONNECT_TIMEOUT|EAGAIN)$/;
/** Postgres is starting, stopping or recovering. */
const IN_TRANSITION = /^(57P0[123]|ENOENT|ECONNREFUSED|ECONNRESET|EPIPE|CONNECTION_(CLOSED|ENDED|DESTROYED))$/;
/** SQLSTATE class 53: no connection slot, memory or disk space is left. */
const OUT_OF_RESOURCES = /^53/;

type Component = 'Postgres' | 'Patroni' | 'the disk';

export interface WatchdogOptions {
  /** Whether the database has no other instance. */
  isAlone(): boolean;
  /** Whether Postgres is using the CPU, or waiting for the CPU or the disk. */
  isBusy(): boolean;
  /** Whether the file `postmaster.pid` says that Postgres accepts connections. */
  claimsReady(): Promise<boolean>;
}

export class Watchdog {
  readonly #options: WatchdogOptions;
  readonly #silentMs = new Map<Component, number>();
  /** How long a component has been silent while Postgres was not busy. */
  #stalledMs = 0;
  /** The error with which the health query keeps failing, whether a restart could cure it, and how long it has lasted. */
  #refusal: { message: string; isCurable: boolean; ms: number } | undefined;
  #hasAnswered = false;

  constructor(options: WatchdogOptions) {
    this.#options = options;
  }

  get problem(): string | undefined {
    const silent = this.#silentComponents[0];
    if (silent) return `${silent.part} has not answered for ${Math.floor(silent.ms / 1_000)} s`;
    const refusal = this.#refusal;
    return refusal && refusal.ms >= REPORT_AFTER_MS ? `Postgres refuses connections: ${refusal.message}` : undefined;
  }

  /** Records a sign of life. A component is only watched after its first sign of life. */
  heartbeat(component: Component): void {
    this.#silentMs.set(component, 0);
  }

  /** Records the outcome of the health query. @returns undefined if it has failed */
  async watch<T>(query: Promise<T>): Promise<T | undefined> {
    try {
      const result = await query;
      this.heartbeat('Postgres');
      [this.#hasAnswered, this.#refusal] = [true, undefined];
      return result;
    } catch (error) {
      const code = String((error as { code?: unknown }).code);
      if (NO_ANSWER.test(code)) return undefined;
      this.heartbeat('Postgres');
      // A restart would not cure an error that was there from the start.
      const isCurable = this.#hasAnswered && !OUT_OF_RESOURCES.test(code);
      const ms = this.#refusal?.isCurable === isCurable ? this.#refusal.ms : 0;
      const hasLostSocket = code === 'ENOENT' && this.#hasAnswered && (await this.#options.claimsReady());
      this.#refusal = IN_TRANSITION.test(code) && !hasLostSocket ? undefined : { message: messageOf(error), isCurable, ms };
      return undefined;
    }
  }

  /** @returns why the instance must be killed; undefined when the signal aborts */
  async untilFailed(signal: AbortSignal): Promise<string | undefined> {
    for (;;) {
      await pause(TICK_MS, signal);
      if (signal.aborted) return undefined;
      const why = this.tick();
      if (why !== undefined) return why;
    }
  }

  /** Advances the watchdog by TICK_MS. @returns why the instance must be killed, if it must */
  tick(): string | undefined {
    for (const [component, ms] of this.#silentMs) this.#silentMs.set(component, ms + TICK_MS);
    const refusal = this.#refusal;
    if (refusal) refusal.ms += TICK_MS;
    if (refusal?.isCurable && refusal.ms >= HANG_MS_MAX) return this.problem;
    if (!this.#options.isAlone()) return this.#silentComponents.length > 0 ? this.problem : undefined;
    const isStalled = this.#silentComponents.some(({ part: component }) => component !== 'the disk') && !this.#options.isBusy();
    this.#stalledMs = isStalled ? this.#stalledMs + TICK_MS : 0;
    return this.#stalledMs >= IDLE_HANG_MS_MAX ? `${this.problem}, although it was not busy` : undefined;
  }

  get #silentComponents(): { part: Component; ms: number }[] {
    return [...this.#silentMs].filter(([, ms]) => ms >= HANG_MS_MAX).map(([component, ms]) => ({ part: component, ms }));
  }
}
