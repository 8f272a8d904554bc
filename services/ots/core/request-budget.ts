/** A token bucket that limits requests per second. It holds at most one second's worth of tokens. */
export class RequestBudget {
  #tokens = Number.POSITIVE_INFINITY;
  #atMs = 0;

  /** Whether a request of this weight may proceed. A batch may overdraw the bucket; later requests are refused until it has refilled. */
  take(count: number, perSecond: number, nowMs: number): boolean {
    this.#tokens = Math.min(perSecond, this.#tokens + ((nowMs - this.#atMs) / 1_000) * perSecond);
    this.#atMs = nowMs;
    if (this.#tokens < 1) return false;
    this.#tokens -= count;
    return true;
  }
}
