import type { Clock } from '../../../services/base/clock.ts';
import { seededRandom } from '../../helpers/seeded-random.ts';

/** Simulated time and chance. */
export class Agenda implements Clock {
  readonly random;
  readonly trace: string[] = [];
  readonly #events: { atMs: number; act: () => unknown }[] = [];
  #nowMs = Date.UTC(2026, 0, 31);

  constructor(seed: number) {
    this.random = seededRandom(seed);
  }

  nowMs = (): number => this.#nowMs;
  monotonicMs = this.nowMs;
  sleep = (ms: number, signal?: AbortSignal): Promise<void> => new Promise((wake) => this.after(ms, () => signal?.aborted || wake()));

  chance = (share: number): boolean => this.random.next() < share;
  oneOf = <const T>(...choices: T[]): T => choices[this.random.int(choices.length)]!;
  /** Most messages are quick, and some are overtaken by many later ones. */
  latency = (): number => 1 + this.random.int(this.oneOf(5, 5, 5, 5, 5, 50, 50, 2_000));

  note(text: string): void {
    this.trace.push(`${new Date(this.#nowMs).toISOString().slice(11, 23)} ${text}`);
  }

  /** Events at the same time keep their order. */
  after(delayMs: number, act: () => unknown): void {
    const atMs = this.#nowMs + delayMs;
    this.#events.splice(this.#events.findLastIndex((event) => event.atMs > atMs) + 1, 0, { atMs, act });
  }

  /** @returns false if nothing is left to happen */
  async step(): Promise<boolean> {
    const event = this.#events.pop();
    if (!event) return false;
    this.#nowMs = event.atMs;
    await event.act();
    return true;
  }
}
