import type { ServerId } from '../raft/types.ts';

/** A ReadIndex request from another server. */
export interface PeerAsk {
  readonly from: ServerId;
  readonly askId: number;
  /** Sessions for which that server has received keep-alives. */
  readonly sessions: readonly string[];
}

/**
 * The other servers' pending ReadIndex requests, on the leader. They first wait for a quorum. If they contain sessions, they also wait until this
 * server has applied the read index, because the other server may already know a session that was just opened.
 */
export class PeerAsks {
  /** Requests of other servers, by their id in Raft. */
  readonly #asked = new Map<number, PeerAsk>();
  #confirmed: { ask: PeerAsk; index: number }[] = [];

  asked(id: number, ask: PeerAsk): void {
    this.#asked.set(id, ask);
  }

  /** @returns false if the id does not belong to another server's request */
  confirmed(id: number, index: number): boolean {
    const ask = this.#asked.get(id);
    if (!ask) return false;
    this.#asked.delete(id);
    this.#confirmed.push({ ask, index });
    return true;
  }

  unconfirmed(id: number): PeerAsk | undefined {
    const ask = this.#asked.get(id);
    this.#asked.delete(id);
    return ask;
  }

  takeReady(appliedIndex: number): { ask: PeerAsk; index: number }[] {
    if (this.#confirmed.length === 0) return [];
    const waiting: { ask: PeerAsk; index: number }[] = [];
    const ready = this.#confirmed.filter((each) => {
      if (each.ask.sessions.length === 0 || each.index <= appliedIndex) return true;
      waiting.push(each);
      return false;
    });
    this.#confirmed = waiting;
    return ready;
  }

  takeAll(): PeerAsk[] {
    const all = [...this.#asked.values(), ...this.#confirmed.map(({ ask }) => ask)];
    this.#asked.clear();
    this.#confirmed = [];
    return all;
  }
}
