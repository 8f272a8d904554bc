import { Deadlines } from './deadlines.ts';
import type { TreeState } from './tree/state.ts';

/**
 * Tracks when each Nuwa session expires. Only the leader does this, and only in memory. A new leader gives every session its full TTL again, which
 * can only lengthen its life. A session that is being closed can no longer be renewed. Otherwise a client could be told that its session is alive,
 * and then find its nodes deleted.
 *
 * Deadlines use an internal clock (`#ownMs`) that advances by at most one check interval between two checks. If this process was suspended, it could
 * not receive keep-alives, so that time does not count.
 *
 * The cost of a check depends on the sessions that are due or were silent for a TTL, not on all sessions. For this, the clock must be told about each
 * session that is opened (`touch`) or closed (`onClosed`). If the counts differ, it finds the missing ones with a full scan.
 */
export class SessionClock {
  readonly #entries = new Map<string, { deadlineMs: number; closing: boolean }>();
  readonly #deadlines = new Deadlines<string>(BUCKET_MS);
  /** The internal time at the last check, and the real time of that check. */
  #ownMs = 0;
  #checkedAtMs: number | undefined;
  #intervalMsMax = Number.POSITIVE_INFINITY;

  /** Renews a session, or adds a new one. @returns false if it is unknown, expired or being closed */
  touch(state: TreeState, id: string, nowMs: number): boolean {
    const session = state.sessions.get(id);
    if (!session) return false;
    this.#checkedAtMs ??= nowMs;
    const deadlineMs = this.#ownTime(nowMs) + session.ttlMs;
    const entry = this.#entries.get(id);
    if (entry) {
      if (!entry.closing) entry.deadlineMs = deadlineMs;
      return !entry.closing;
    }
    this.#entries.set(id, { deadlineMs, closing: false });
    this.#deadlines.schedule(id, deadlineMs);
    return true;
  }

  /** Returns the expired sessions, and marks them as closing. `checkIntervalMsMax`: the longest usual time between two calls. */
  due(state: TreeState, nowMs: number, checkIntervalMsMax: number): string[] {
    this.#intervalMsMax = checkIntervalMsMax;
    this.#checkedAtMs ??= nowMs;
    this.#ownMs = this.#ownTime(nowMs);
    this.#checkedAtMs = nowMs;
    if (this.#entries.size !== state.sessions.size) this.#reconcile(state);
    const due: string[] = [];
    for (const id of this.#deadlines.due(this.#ownMs, (id) => this.#entries.get(id)!.deadlineMs)) {
      this.#deadlines.drop(id);
      if (!state.sessions.has(id)) {
        this.#entries.delete(id);
        continue;
      }
      this.#entries.get(id)!.closing = true;
      due.push(id);
    }
    return due;
  }

  /** Forgets a session that was closed. Also called if closing failed: the next check then finds the session and gives it its full TTL again. */
  onClosed(id: string): void {
    this.#entries.delete(id);
    this.#deadlines.drop(id);
  }

  #ownTime(nowMs: number): number {
    return this.#ownMs + Math.min(Math.max(0, nowMs - this.#checkedAtMs!), this.#intervalMsMax);
  }

  #reconcile(state: TreeState): void {
    for (const id of this.#entries.keys()) {
      if (state.sessions.has(id)) continue;
      this.#entries.delete(id);
      this.#deadlines.drop(id);
    }
    if (this.#entries.size === state.sessions.size) return;
    let found = 0;
    for (const { id, ttlMs } of state.sessions.values()) {
      if (this.#entries.has(id)) continue;
      this.#entries.set(id, { deadlineMs: this.#ownMs + ttlMs, closing: false });
      // A new leader finds all sessions at once. Spread their first checks over the second half of their TTL, in `SPREAD` groups.
      this.#deadlines.schedule(id, this.#ownMs + (ttlMs * (SPREAD + (found++ % SPREAD))) / (2 * SPREAD));
    }
  }
}

/** Width of a bucket of deadlines: the interval of the leader's checks. Narrower buckets would move renewed sessions more often than necessary. */
const BUCKET_MS = 100;
const SPREAD = 64;
