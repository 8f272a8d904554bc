import type { NuwaEvent } from '../../contract.ts';

/**
 * A feed is a stream of changes that all watchers of the same nodes in one Nuwa client share, so a thousand watchers of a directory cost the server
 * one request per batch of changes. Each watcher is a `Follower` of the feed (unrelated to Raft's), with a queue and a position (a revision).
 *
 *   catching up --its position reaches the feed's--> joined --its queue is full, or the feed ended--> catching up
 *
 * A follower that starts at an old revision polls by itself until it has reached the feed, then joins. A follower that is slow to take its events
 * leaves the feed when its queue is full. It keeps the queued events, and later polls for the rest by itself. So slow followers delay nobody, and
 * their memory is limited.
 *
 * Invariants: 1. a follower gets every change after its start position exactly once, in order of revisions; 2. all changes up to `position` were
 * delivered or are queued, and none after it; 3. the position of a joined follower is that of the feed or beyond; 4. the queue is within its limits,
 * or has a single batch.
 */
export interface ChangeBatch {
  /** Changes of the watched nodes, in order. */
  readonly events: readonly NuwaEvent[];
  /** The batch covers all changes up to this revision. */
  readonly revision: number;
}

export interface QueueBounds {
  eventsMax: number;
  bytesMax: number;
}

/** Enough for a short burst in a busy directory. Followers share the queued events, so a thousand slow ones need little more memory than one. */
export const QUEUE_BOUNDS: QueueBounds = { eventsMax: 4_096, bytesMax: 4 * 1024 * 1024 };

interface Queued {
  readonly events: readonly NuwaEvent[];
  /** Index in `events` of the next event to deliver. */
  at: number;
  readonly bytes: number;
}

export class Follower {
  readonly #bounds: QueueBounds;
  readonly #queue: Queued[] = [];
  #queuedEvents = 0;
  #queuedBytes = 0;
  #position: number;
  #joined = false;

  constructor(position: number, bounds: QueueBounds = QUEUE_BOUNDS) {
    this.#position = position;
    this.#bounds = bounds;
  }

  get position(): number {
    return this.#position;
  }

  get joined(): boolean {
    return this.#joined;
  }

  get queued(): number {
    return this.#queuedEvents;
  }

  take(): NuwaEvent | undefined {
    const first = this.#queue[0];
    if (!first) return undefined;
    const event = first.events[first.at++]!;
    this.#queuedEvents--;
    if (first.at === first.events.length) {
      this.#queue.shift();
      this.#queuedBytes -= first.bytes;
    }
    return event;
  }

  /** @returns false if the queue is full; the batch was then not added */
  offer(batch: ChangeBatch, bytes: number): boolean {
    const { events, revision } = batch;
    if (revision <= this.#position) return true;
    const at = firstAfter(events, this.#position);
    const count = events.length - at;
    if (count > 0) {
      const { eventsMax, bytesMax } = this.#bounds;
      if (this.#queuedEvents > 0 && (this.#queuedEvents + count > eventsMax || this.#queuedBytes + bytes > bytesMax)) return false;
      this.#queue.push({ events, at, bytes });
      this.#queuedEvents += count;
      this.#queuedBytes += bytes;
    }
    this.#position = revision;
    return true;
  }

  setJoined(joined: boolean): void {
    this.#joined = joined;
  }
}

export class Feed {
  readonly #followers = new Set<Follower>();
  #revision: number | undefined;

  /** Current position; undefined before the first follower joined. */
  get revision(): number | undefined {
    return this.#revision;
  }

  get size(): number {
    return this.#followers.size;
  }

  /** @returns false if the follower has not reached the feed; it must first poll for the missing changes */
  join(follower: Follower): boolean {
    if (this.#followers.size === 0) this.#revision = follower.position;
    if (this.#revision! > follower.position) return false;
    this.#followers.add(follower);
    follower.setJoined(true);
    return true;
  }

  leave(follower: Follower): void {
    this.#followers.delete(follower);
    follower.setJoined(false);
  }

  /** Delivers a batch to all followers. Calls `wake` for each follower whose queue was empty and has events now. */
  publish(batch: ChangeBatch, wake: (follower: Follower) => void): void {
    this.#revision = Math.max(this.#revision!, batch.revision);
    const bytes = bytesOf(batch.events);
    for (const follower of this.#followers) {
      const hadNothing = follower.queued === 0;
      if (!follower.offer(batch, bytes)) this.leave(follower);
      else if (hadNothing && follower.queued > 0) wake(follower);
    }
  }

  /** Ends the feed. All followers must continue to poll by themselves. */
  end(wake: (follower: Follower) => void): void {
    for (const follower of this.#followers) {
      this.leave(follower);
      wake(follower);
    }
  }
}

function firstAfter(events: readonly NuwaEvent[], revision: number): number {
  // Usually all events are new.
  if (events.length === 0 || events[0]!.revision > revision) return 0;
  const at = events.findIndex((event) => event.revision > revision);
  return at === -1 ? events.length : at;
}

/** Approximate size of an event without its path and value. */
const FIELDS_BYTES = 100;

export function bytesOf(events: readonly NuwaEvent[]): number {
  let bytes = 0;
  for (const { path, value } of events) bytes += FIELDS_BYTES + path.length * 2 + (value?.length ?? 0);
  return bytes;
}
