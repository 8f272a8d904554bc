import type { ServerId } from '../raft/types.ts';

/** A ReadIndex request from a follower: it asks the Raft leader which log index it must apply before it may serve a linearizable read. */
export interface PeerRead {
  readonly from: ServerId;
  readonly askId: number;
  /** Sessions for which the follower has received keep-alives. */
  readonly sessions: readonly string[];
}

/**
 * On the leader: the followers' pending ReadIndex requests. Each waits until a quorum confirms the leadership. One with sessions also waits until the
 * leader has applied the read index, because the follower may already know a session that was just opened.
 */
export class PeerReads {
  /** Requests that wait for the quorum, by the id of their read in Raft. */
  readonly #requests = new Map<number, PeerRead>();
  #confirmed: { ask: PeerRead; index: number }[] = [];

  add(id: number, ask: PeerRead): void {
    this.#requests.set(id, ask);
  }

  /** Records that the quorum has confirmed a read at `index`. @returns false if `id` is not a follower's request */
  confirmed(id: number, index: number): boolean {
    const ask = this.#requests.get(id);
    if (!ask) return false;
    this.#requests.delete(id);
    this.#confirmed.push({ ask, index });
    return true;
  }

  unconfirmed(id: number): PeerRead | undefined {
    const ask = this.#requests.get(id);
    this.#requests.delete(id);
    return ask;
  }

  takeReady(appliedIndex: number): { ask: PeerRead; index: number }[] {
    if (this.#confirmed.length === 0) return [];
    const waiting: { ask: PeerRead; index: number }[] = [];
    const ready = this.#confirmed.filter((each) => {
      if (each.ask.sessions.length === 0 || each.index <= appliedIndex) return true;
      waiting.push(each);
      return false;
    });
    this.#confirmed = waiting;
    return ready;
  }

  takeAll(): PeerRead[] {
    const all = [...this.#requests.values(), ...this.#confirmed.map(({ ask }) => ask)];
    this.#requests.clear();
    this.#confirmed = [];
    return all;
  }
}
