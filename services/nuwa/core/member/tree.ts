import { assertInvariant } from '../../../base/assert.ts';
import type { NuwaEvent } from '../../contract.ts';
import type { Entry } from '../raft/types.ts';
import { applyBatch } from '../tree/apply.ts';
import type { Applied, Command } from '../tree/command.ts';
import { EventRing, type RingBounds } from '../tree/event-ring.ts';
import type { TreeState } from '../tree/state.ts';

/** A sentinel timestamp: it marks the first log entry of a group that was restored from a backup. No other configuration entry has it. */
export const RESTORE_ENTRY_TIME_MS = 0;

/**
 * The state machine to which a Nuwa server applies its Raft log: the tree of nodes, and a ring buffer of its recent changes (events).
 * Invariant: `events.revision === state.revision`, so a reader of the tree can continue with the events without a gap.
 */
export class MemberTree {
  readonly #bounds: RingBounds;
  #state: TreeState;
  #events: EventRing;

  /** `events`: the most recent changes that led to `state`. */
  constructor(bounds: RingBounds, state: TreeState, events: readonly NuwaEvent[]) {
    this.#bounds = bounds;
    this.#state = state;
    this.#events = ringOf(bounds, state, events);
  }

  get state(): TreeState {
    return this.#state;
  }

  get events(): EventRing {
    return this.#events;
  }

  apply(entry: Entry, commands: readonly Command[], emitted: NuwaEvent[]): Applied[] {
    this.#skipRevisionsAfterRestore(entry);
    const { index, timeMs } = entry;
    const applied = applyBatch(this.#state, commands, { index, nowMs: timeMs });
    for (const { events } of applied) {
      for (const event of events) {
        this.#events.push(event);
        emitted.push(event);
      }
    }
    return applied;
  }

  /**
   * A restored group (log/restore.ts) must continue with revisions that were never used before, even if the same snapshot was restored several times.
   * So its revision jumps to the microseconds since 1970, by the clock of its first leader. Fencing tokens then keep growing, and clients that have
   * seen changes after the snapshot are told that those changes are no longer kept.
   */
  #skipRevisionsAfterRestore({ kind, timeMs }: Entry): void {
    const state = this.#state;
    if (kind === 'config' && timeMs === RESTORE_ENTRY_TIME_MS) state.restored = true;
    if (!state.restored || timeMs === RESTORE_ENTRY_TIME_MS) return;
    state.restored = false;
    state.revision = Math.max(state.revision, timeMs * 1_000);
    this.#events = new EventRing(this.#bounds, state.revision);
  }

  /** Switches to a later state, from a snapshot. @returns the changes up to it, or undefined if some of them are unknown */
  replace(state: TreeState, events: readonly NuwaEvent[]): NuwaEvent[] | undefined {
    const before = this.#events.revision;
    assertInvariant(state.revision >= before, `a snapshot of revision ${state.revision} must not be older than ${before}`);
    this.#state = state;
    const hasAllEvents = state.revision - events.length <= before;
    if (!hasAllEvents) {
      this.#events = ringOf(this.#bounds, state, events);
      return undefined;
    }
    const missing = events.slice(events.length - (state.revision - before));
    for (const event of missing) this.#events.push(event);
    return missing;
  }
}

function ringOf(bounds: RingBounds, state: TreeState, events: readonly NuwaEvent[]): EventRing {
  const ring = new EventRing(bounds, state.revision - events.length);
  for (const event of events) ring.push(event);
  return ring;
}
