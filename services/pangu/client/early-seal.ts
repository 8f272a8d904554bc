import type { Clock } from '../../base/clock.ts';
import { pause } from '../../base/pause.ts';

/** How long an under-replicated chunk stays open, before any backoff: enough for a server to restart. */
const UNDER_REPLICATED_MS = 5_000;
const UNDER_REPLICATED_MS_MAX = 3_600_000;
/** How long an idle chunk stays open. Equal to the time after which a server that is down counts as dead. */
const IDLE_MS = 600_000;

/**
 * Decides when a writer seals its open chunk before it is full. Masters only re-replicate sealed chunks, so an under-replicated chunk is sealed soon,
 * and the next chunk may get all of its replicas. If that one is under-replicated too, as in a cluster of two nodes, the delay doubles each time. A
 * chunk that is idle for a while is sealed too, so that later failures can be repaired.
 */
export class EarlySealTimer {
  readonly #clock: Clock;
  readonly #seal: () => void;
  #underReplicated = false;
  #delayMs = UNDER_REPLICATED_MS;
  #dueMs = Number.POSITIVE_INFINITY;
  #timer: AbortController | undefined;

  constructor(clock: Clock, end: () => void) {
    this.#clock = clock;
    this.#seal = end;
  }

  /** Called after each sync that leaves the chunk open. */
  synced(underReplicated: boolean): void {
    if (underReplicated && this.#underReplicated) return;
    if (!underReplicated) this.#delayMs = UNDER_REPLICATED_MS;
    this.#dueMs = this.#clock.monotonicMs() + (underReplicated ? this.#delayMs : IDLE_MS);
    if (this.#timer && underReplicated === this.#underReplicated) return; // the running timer rereads `#dueMs` when it fires
    this.#underReplicated = underReplicated;
    this.#timer?.abort();
    this.#timer = new AbortController();
    void this.#wait(this.#timer.signal);
  }

  /** Called when the chunk is sealed or the writer has failed. */
  stop(): void {
    this.#underReplicated = false;
    this.#timer?.abort();
    this.#timer = undefined;
  }

  async #wait(signal: AbortSignal): Promise<void> {
    for (;;) {
      const leftMs = this.#dueMs - this.#clock.monotonicMs();
      if (leftMs <= 0) break;
      await pause(leftMs, signal, { clock: this.#clock, ref: false });
      if (signal.aborted) return;
    }
    if (this.#underReplicated) this.#delayMs = Math.min(2 * this.#delayMs, UNDER_REPLICATED_MS_MAX);
    this.stop();
    this.#seal();
  }
}
