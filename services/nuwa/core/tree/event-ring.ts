import { assertInvariant } from '../../../base/assert.ts';
import type { Acl, NuwaEvent } from '../../contract.ts';
import { isUnder } from './path.ts';

/**
 * A ring buffer of the latest changes, for watchers that reconnect. Each revision has exactly one event, so the event of a revision is found by
 * subtraction. Events beyond the limits are dropped. A watcher that asks for them gets `Compacted` and reads everything again.
 *
 * Invariant: the ring has exactly the revisions from `oldestRevision` to `revision`, or none if `oldestRevision > revision`.
 */
export interface RingBounds {
  eventsMax: number;
  /** Limit for the total size of the events' values. Most are shared with the tree, so this mainly limits values that were overwritten since. */
  bytesMax: number;
}

/** An event with the node's ACL at that time, unless it was the default one. ZooKeeper clients only see events of nodes that they may read. */
export interface TreeEvent extends NuwaEvent {
  readonly acl?: Acl;
}

export interface EventBatch {
  events: NuwaEvent[];
  /** The batch covers all changes up to this revision. Continue from here. */
  revision: number;
}

export class EventRing {
  readonly #bounds: RingBounds;
  #events: NuwaEvent[] = [];
  /** Events before this array index are dropped. */
  #start = 0;
  #bytes = 0;
  #revision: number;

  constructor(bounds: RingBounds, revision = 0) {
    this.#bounds = bounds;
    this.#revision = revision;
  }

  get revision(): number {
    return this.#revision;
  }

  get oldestRevision(): number {
    return this.#revision - (this.#events.length - this.#start) + 1;
  }

  push(event: NuwaEvent): void {
    assertInvariant(event.revision === this.#revision + 1, `the event of revision ${event.revision} after ${this.#revision}`);
    this.#revision = event.revision;
    this.#events.push(event);
    this.#bytes += event.value?.length ?? 0;
    while (this.#events.length - this.#start > this.#bounds.eventsMax || this.#bytes > this.#bounds.bytesMax) this.#forgetOldest();
  }

  /** Whether all changes after this revision are still available. */
  reaches(afterRevision: number): boolean {
    return afterRevision + 1 >= this.oldestRevision;
  }

  /** Changes at `path` after a revision that is still available: as many as fit into `bytesMax`, but at least one. */
  after(afterRevision: number, path: string, recursive: boolean, bytesMax: number): EventBatch {
    assertInvariant(this.reaches(afterRevision), `revision ${afterRevision} is kept`);
    const events: NuwaEvent[] = [];
    let bytes = 0;
    for (let i = this.#start + Math.max(0, afterRevision + 1 - this.oldestRevision); i < this.#events.length; i++) {
      const event = this.#events[i]!;
      if (!isUnder(event.path, path, recursive)) continue;
      bytes += eventBytes(event);
      if (bytes > bytesMax && events.length > 0) return { events, revision: events.at(-1)!.revision };
      events.push(withoutAcl(event));
    }
    return { events, revision: Math.max(afterRevision, this.#revision) };
  }

  /** The newest events whose values fit into `bytesMax`, oldest first and without gaps. */
  newest(bytesMax: number): NuwaEvent[] {
    let bytes = 0;
    let i = this.#events.length;
    while (i > this.#start && (bytes += eventBytes(this.#events[i - 1]!)) <= bytesMax) i--;
    return this.#events.slice(i);
  }

  #forgetOldest(): void {
    this.#bytes -= this.#events[this.#start]!.value?.length ?? 0;
    this.#events[this.#start] = FORGOTTEN;
    this.#start++;
    // Removing dropped events only now and then keeps the average cost of `push` constant.
    if (this.#start > 1_024 && this.#start * 2 > this.#events.length) {
      this.#events = this.#events.slice(this.#start);
      this.#start = 0;
    }
  }
}

const FORGOTTEN: NuwaEvent = { kind: 'deleted', path: '/', revision: 0 };
/** Removes the ACL from an event, because Nuwa's own clients do not use it. */
function withoutAcl(event: TreeEvent): NuwaEvent {
  if (event.acl === undefined) return event;
  const { acl: _, ...plain } = event;
  return plain;
}

/** Approximate size of an event without its path and value. */
const FIELDS_BYTES = 60;

function eventBytes(event: NuwaEvent): number {
  return FIELDS_BYTES + event.path.length * 3 + (event.value?.length ?? 0);
}
