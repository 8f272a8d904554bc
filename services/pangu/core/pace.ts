/**
 * Rate limiter for bytes per second. Each transfer may start when the earlier ones would have ended at that rate, so the average is right for
 * transfers of any size. Unused time is not saved, so there is no burst after a pause.
 */
export class RateLimiter {
  #bytesPerSecond: number;
  #freeAtMs = Number.NEGATIVE_INFINITY;

  /** Infinity: no limit. */
  constructor(bytesPerSecond: number) {
    this.#bytesPerSecond = bytesPerSecond;
  }

  get bytesPerSecond(): number {
    return this.#bytesPerSecond;
  }

  set bytesPerSecond(rate: number) {
    this.#bytesPerSecond = rate;
  }

  /** @returns how long to wait before sending these bytes */
  take(bytes: number, nowMs: number): number {
    const startMs = Math.max(nowMs, this.#freeAtMs);
    this.#freeAtMs = startMs + (bytes / this.#bytesPerSecond) * 1_000;
    return startMs - nowMs;
  }
}

/** Minimum rate of a single copy, so that it ends before its caller's timeout. The average is kept by delaying the start of copies. */
const COPY_BYTES_PER_SECOND_MIN = 4 * 1024 * 1024;

/** The rate of each of several parallel copies, so that together they stay within the limit without bursts. */
export function ratePerCopy(bytesPerSecond: number, atOnce: number): number {
  return Math.ceil(Math.max(COPY_BYTES_PER_SECOND_MIN, bytesPerSecond / Math.max(1, atOnce)));
}
