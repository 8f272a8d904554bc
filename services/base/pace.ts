import { setTimeout as delay } from 'node:timers/promises';

/** Used by a service during one step (a time slice) of long work, such as emptying a bucket: counts objects and bytes, and limits their rate. */
export class StepPacer {
  readonly #beganAtMs = performance.now();
  readonly #stepMs: number;
  readonly #perSecond: number;
  objects = 0;
  bytes = 0;

  constructor({ stepMs, objectsPerSecond }: { stepMs: number; objectsPerSecond?: number | undefined }) {
    this.#stepMs = stepMs;
    this.#perSecond = objectsPerSecond ?? Number.POSITIVE_INFINITY;
  }

  get hasTime(): boolean {
    return performance.now() < this.#beganAtMs + this.#stepMs;
  }

  /** Number of objects to process concurrently: `max`, or the objects allowed per second if that is less. */
  atOnce(max: number): number {
    return Math.min(max, this.#perSecond);
  }

  async record(objects: number, bytes: number): Promise<void> {
    this.objects += objects;
    this.bytes += bytes;
    const aheadMs = (this.objects / this.#perSecond) * 1_000 - (performance.now() - this.#beganAtMs);
    if (aheadMs > 0) await delay(aheadMs);
  }
}
