import type { Sample } from './metrics.ts';
import { DURATION_BUCKETS } from './seconds.ts';

const BOUNDS_MS = DURATION_BUCKETS.map((seconds) => seconds * 1000);

/** A cheap histogram of durations for hot paths: `observe` takes a few nanoseconds, and Prometheus samples are only built when scraped. */
export class DurationHistogram {
  readonly #buckets: number[] = new Array(DURATION_BUCKETS.length + 1).fill(0);
  #sumMs = 0;
  count = 0;

  observe(ms: number): void {
    let at = 0;
    while (at < BOUNDS_MS.length && ms > BOUNDS_MS[at]!) at++;
    this.#buckets[at]!++;
    this.#sumMs += ms;
    this.count++;
  }

  /** A Prometheus histogram: each bucket includes all lower ones. */
  *samples(labels: Sample['labels'] = {}): Iterable<Sample> {
    let below = 0;
    for (const [i, count] of this.#buckets.entries()) {
      below += count;
      yield { labels: { ...labels, le: DURATION_BUCKETS[i] ?? '+Inf' }, value: below, suffix: '_bucket' };
    }
    yield { labels, value: this.#sumMs / 1000, suffix: '_sum' };
    yield { labels, value: this.count, suffix: '_count' };
  }
}
