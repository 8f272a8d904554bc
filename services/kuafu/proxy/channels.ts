import { type Clock, systemClock } from '../../base/clock.ts';
import { pause } from '../../base/pause.ts';
import type { GoAwayInjector } from './go-away-injector.ts';

/** A connection between two processes that the host's RPC proxy carries. `Channels` tracks them, to end them when the proxy stops. */
export interface OpenChannel {
  /** Sends the caller a go-away frame ("finish your calls and reconnect"). Absent until the target process has been reached. */
  goAway?: GoAwayInjector;
  cut(reason: string): void;
}

const REASON = 'the proxy is closing';

export class Channels {
  readonly #open = new Set<OpenChannel>();
  readonly #clock: Clock;
  #isDraining = false;
  #onIdle: (() => void) | undefined;

  constructor(clock: Clock = systemClock) {
    this.#clock = clock;
  }

  get size(): number {
    return this.#open.size;
  }

  add(channel: OpenChannel): void {
    this.#open.add(channel);
  }

  /** Records that the channel's target is connected. If the proxy is already draining, the caller gets its go-away at once. */
  reached(channel: OpenChannel, goAway: GoAwayInjector): void {
    channel.goAway = goAway;
    if (this.#isDraining) goAway.leave(REASON);
  }

  delete(channel: OpenChannel): void {
    this.#open.delete(channel);
    if (this.#open.size === 0) this.#onIdle?.();
  }

  /** Sends a go-away on every channel, waits for the callers to disconnect, and closes the remaining channels after `graceMs`. */
  async drain(graceMs: number): Promise<void> {
    this.#isDraining = true;
    const idle = new Promise<void>((resolve) => {
      this.#onIdle = resolve;
    });
    for (const { goAway } of [...this.#open]) goAway?.leave(REASON);
    const grace = new AbortController();
    if (this.#open.size > 0) await Promise.race([idle, pause(graceMs, grace.signal, { clock: this.#clock })]);
    grace.abort();
    for (const channel of [...this.#open]) channel.cut(REASON);
  }
}
