import type { Clock } from '../base/clock.ts';
import { DeadlineWheel, type HasDeadline } from './core/deadline-wheel.ts';

export interface AlarmItem extends HasDeadline {
  due(): void;
}

/** Calls each item's `due` when its deadline (`atMs`) passes. One timer serves all items, and no timer runs while there are none. */
export class Alarm {
  readonly #clock: Clock;
  readonly #wheel = new DeadlineWheel<AlarmItem>();
  #closed = false;
  #sleep: { untilMs: number; controller: AbortController } | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  add(item: AlarmItem): void {
    this.#wheel.add(item);
    if (this.#closed) return;
    if (this.#sleep === undefined || this.#wheel.nextAtMs < this.#sleep.untilMs) this.#sleepUntilNext();
  }

  remove(item: AlarmItem): void {
    this.#wheel.remove(item);
  }

  close(): void {
    this.#closed = true;
    this.#sleep?.controller.abort();
    this.#sleep = undefined;
  }

  #sleepUntilNext(): void {
    this.#sleep?.controller.abort();
    const sleep = { untilMs: this.#wheel.nextAtMs, controller: new AbortController() };
    this.#sleep = sleep;
    const ms = Math.max(0, Math.ceil(sleep.untilMs - this.#clock.monotonicMs()));
    // Running calls keep the process alive through their socket, so this timer need not.
    this.#clock.sleep(Math.min(ms, SLEEP_MS_MAX), sleep.controller.signal, { ref: false }).then(
      () => {
        if (this.#sleep !== sleep) return;
        this.#sleep = undefined;
        for (const item of this.#wheel.takeDue(this.#clock.monotonicMs())) item.due();
        if (this.#wheel.size > 0 && this.#sleep === undefined && !this.#closed) this.#sleepUntilNext();
      },
      () => {}, // aborted: replaced by an earlier deadline, or closed
    );
  }
}

/** Longer timers overflow and fire at once. */
const SLEEP_MS_MAX = 2 ** 31 - 1;
