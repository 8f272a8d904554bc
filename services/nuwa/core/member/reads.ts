import type { WaitId } from './types.ts';

/**
 * Linearizable reads and keep-alives of this server's clients, batched into ReadIndex requests ("asks") to the leader (Raft dissertation, section
 * 6.4). The leader answers with a log index after a quorum has confirmed that it was still the leader when the request arrived. A read may access the
 * tree once this server has applied that index. The requests have no side effects, so unlike changes they can simply be repeated.
 *   held --sent to the leader--> asked --answered with an index--> confirmed --applied up to that index--> ready
 *     ^---the leader changed, or could not answer---/
 */
export interface ReadIndexRequest {
  readonly reads: readonly WaitId[];
  readonly keepAlives: readonly { id: WaitId; session: string }[];
  /** The Raft tick at which the request was received. */
  readonly sinceTick: number;
}

export interface ConfirmedRead {
  readonly ask: ReadIndexRequest;
  readonly index: number;
  /** The keep-alives' sessions that have ended. Undefined if this server is the leader; it then checks them when it has applied `index`. */
  readonly endedSessions: readonly string[] | undefined;
}

export class PendingReads {
  #held: ReadIndexRequest[] = [];
  readonly #asked = new Map<number, ReadIndexRequest>();
  #confirmed: ConfirmedRead[] = [];

  hold(ask: ReadIndexRequest): void {
    this.#held.push(ask);
  }

  get anyHeld(): boolean {
    return this.#held.length > 0;
  }

  takeHeld(): ReadIndexRequest[] {
    const held = this.#held;
    this.#held = [];
    return held;
  }

  markAsked(askId: number, ask: ReadIndexRequest): void {
    this.#asked.set(askId, ask);
  }

  /** Records the leader's answer. Late or duplicate answers are ignored. */
  recordAnswer(askId: number, index: number, endedSessions: readonly string[] | undefined): void {
    const ask = this.#asked.get(askId);
    if (!ask) return;
    this.#asked.delete(askId);
    this.#confirmed.push({ ask, index, endedSessions });
  }

  requeue(askId: number): void {
    const ask = this.#asked.get(askId);
    if (!ask) return;
    this.#asked.delete(askId);
    this.#held.push(ask);
  }

  /** Requeues all unanswered requests, because the leader is lost. */
  holdAllAsked(): void {
    for (const ask of this.#asked.values()) this.#held.push(ask);
    this.#asked.clear();
  }

  takeReady(appliedIndex: number): ConfirmedRead[] {
    if (this.#confirmed.length === 0) return [];
    const ready = this.#confirmed.filter(({ index }) => index <= appliedIndex);
    if (ready.length > 0) this.#confirmed = this.#confirmed.filter(({ index }) => index > appliedIndex);
    return ready;
  }

  /** Removes and returns the unfinished requests that were received before this tick. */
  takeOlder(tick: number): ReadIndexRequest[] {
    const old = this.#held.filter(({ sinceTick }) => sinceTick < tick);
    if (old.length > 0) this.#held = this.#held.filter(({ sinceTick }) => sinceTick >= tick);
    for (const [askId, ask] of this.#asked) {
      if (ask.sinceTick >= tick) continue;
      this.#asked.delete(askId);
      old.push(ask);
    }
    // A confirmed request can time out too, if this server was partitioned before it reached the index.
    for (const { ask } of this.#confirmed) if (ask.sinceTick < tick) old.push(ask);
    this.#confirmed = this.#confirmed.filter(({ ask }) => ask.sinceTick >= tick);
    return old;
  }
}
