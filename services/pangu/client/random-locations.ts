import type { Clock } from '../../base/clock.ts';
import { RANDOM_INDEXES_MAX, RANDOM_LOCATION_MS, type RandomLocation } from '../random-contract.ts';

export interface Located {
  location: RandomLocation;
  /** Until this time, the replicas in `location` have every acknowledged write. */
  untilMs: number;
}

/** A request to a master, in flight or answered. */
interface Lookup {
  /** The request's sequence number: later requests have higher ones. */
  serial: number;
  untilMs: number;
  locations: Promise<Map<number, RandomLocation>>;
}

/**
 * Caches the locations of the chunks of one random-access file, and shares requests to the masters among parallel reads.
 * 1. A location is valid for `RANDOM_LOCATION_MS`, counted from before its request (master/random/random-replicas.ts). In this time every caller may
 *    use it, whoever began the request.
 * 2. A missing chunk may be created at any time. So a caller takes a chunk as missing only if a request that began after its call says so.
 * 3. Callers use the answer to a request, not the state of the cache afterwards. So `forget` cannot make a chunk look missing.
 */
export class RandomLocations {
  readonly #clock: Clock;
  readonly #locate: (indexes: number[]) => Promise<RandomLocation[]>;
  /** The newest request for each index. */
  readonly #lookups = new Map<number, Lookup>();
  #serial = 0;

  constructor(clock: Clock, locate: (indexes: number[]) => Promise<RandomLocation[]>) {
    this.#clock = clock;
    this.#locate = locate;
  }

  /** Returns the locations of the chunks that exist. Each `untilMs` is later than the start of this call, but has passed if a master was slow. */
  async find(indexes: readonly number[]): Promise<Map<number, Located>> {
    const found = new Map<number, Located>();
    const serialBefore = this.#serial;
    for (let at = 0; at < indexes.length; at += RANDOM_INDEXES_MAX) {
      let unresolved = indexes.slice(at, at + RANDOM_INDEXES_MAX);
      // Repeat for chunks that only an older request reported missing. That request is no longer cached for them, so a newer one answers.
      while (unresolved.length > 0) {
        const lookups = this.#lookUp(unresolved);
        unresolved = [];
        for (const [index, { serial, untilMs, locations }] of lookups) {
          const location = (await locations).get(index);
          if (location) found.set(index, { location, untilMs });
          else if (serial <= serialBefore) unresolved.push(index);
        }
      }
    }
    return found;
  }

  /** Later calls ask a master again for this chunk; without an index, for all chunks. */
  forget(index?: number): void {
    if (index === undefined) this.#lookups.clear();
    else this.#lookups.delete(index);
  }

  /** Returns the request that covers each index. Starts a new request for indexes that have none, or an expired one. */
  #lookUp(indexes: number[]): [number, Lookup][] {
    const nowMs = this.#clock.monotonicMs();
    const unknown = indexes.filter((index) => (this.#lookups.get(index)?.untilMs ?? nowMs) <= nowMs);
    if (unknown.length > 0) this.#begin(unknown, nowMs);
    return indexes.map((index) => [index, this.#lookups.get(index)!]);
  }

  #begin(indexes: number[], nowMs: number): void {
    const locations = this.#locate(indexes).then((chunks) => new Map(chunks.map((location) => [location.index, location])));
    const lookup = { serial: ++this.#serial, untilMs: nowMs + RANDOM_LOCATION_MS, locations };
    for (const index of indexes) this.#lookups.set(index, lookup);
    const keepOnly = (found: Map<number, RandomLocation>): void => {
      for (const index of indexes) if (!found.has(index) && this.#lookups.get(index) === lookup) this.#lookups.delete(index);
    };
    // Uncache the chunks that were not found, before any caller sees the answer. Callers get a failure from `locations` itself.
    locations.then(keepOnly, () => keepOnly(new Map()));
  }
}
