/** A token bucket that limits requests per second. It holds at most one second's worth of tokens. */
export class RequestBudget {
  #left = Number.POSITIVE_INFINITY;
  #atMs = 0;

  /** Whether a request of this weight may proceed. A batch may overdraw the bucket; later requests are refused until it has refilled. */
  take(count: number, perSecond: number, nowMs: number): boolean {
    this.#left = Math.min(perSecond, this.#left + ((nowMs - this.#atMs) / 1_000) * perSecond);
    this.#atMs = nowMs;
    if (this.#left < 1) return false;
    this.#left -= count;
    return true;
  }
}
