/**
 * What a leader knows about another member, and how it replicates to it (Raft dissertation, sections 3.5 and 10.2.1).
 *
 * - `probe`: it is unknown where the logs diverge. Send one append at a time, and learn from its answer.
 * - `replicate`: the logs agree up to `matchIndex`. Pipeline a limited number of appends; `nextIndex` is the next entry to send. A lost append is
 *   noticed with the next heartbeat, whose `prevIndex` then does not match.
 * - `snapshot`: the entries that the member needs are compacted. Offer the snapshot with every heartbeat until it has it.
 *
 * 1. matchIndex < nextIndex. matchIndex never decreases, because entries on a follower's disk stay there during this term. (A server that lost its
 *    disk counts as another server: remove it and add it under a new name.)
 * 2. `#inFlight`: last indexes of unanswered appends, ascending, all in matchIndex+1..nextIndex-1; only in `replicate`.
 */
export class Progress {
  state: 'probe' | 'replicate' | 'snapshot' = 'probe';
  matchIndex = 0;
  nextIndex: number;
  /** The latest heartbeat round that the member answered. */
  ackedRound = 0;
  /** The tick of the member's last message. */
  heardTick: number;
  /** The latest commit index that was sent to the member. */
  sentCommit = 0;
  /** Whether the probing append was sent, in the state `probe`. */
  #probing = false;
  #inFlight: number[] = [];
  #answered = 0;

  constructor(nextIndex: number, tick: number) {
    this.nextIndex = nextIndex;
    this.heardTick = tick;
  }

  becomeProbe(nextIndex: number): void {
    this.#become('probe');
    this.nextIndex = Math.max(nextIndex, this.matchIndex + 1);
  }

  becomeReplicate(): void {
    this.#become('replicate');
    this.nextIndex = Math.max(this.nextIndex, this.matchIndex + 1);
  }

  becomeSnapshot(): void {
    this.#become('snapshot');
  }

  #become(state: Progress['state']): void {
    this.state = state;
    this.#probing = false;
    this.#inFlight = [];
    this.#answered = 0;
  }

  get appendsInFlight(): number {
    return this.#inFlight.length - this.#answered;
  }

  maySend(inflightMax: number): boolean {
    if (this.state === 'probe') return !this.#probing;
    return this.state === 'replicate' && this.appendsInFlight < inflightMax;
  }

  markSent(lastIndex: number): void {
    if (this.state === 'probe') {
      this.#probing = true;
      return;
    }
    this.nextIndex = lastIndex + 1;
    this.#inFlight.push(lastIndex);
  }

  /** Records that the member has the log up to `matchIndex`. @returns whether this is new information */
  accepted(matchIndex: number): boolean {
    const advanced = matchIndex > this.matchIndex;
    if (advanced) this.matchIndex = matchIndex;
    if (this.nextIndex <= this.matchIndex) this.nextIndex = this.matchIndex + 1;
    while (this.#answered < this.#inFlight.length && this.#inFlight[this.#answered]! <= matchIndex) this.#answered++;
    if (this.#answered === this.#inFlight.length) this.#inFlight.length = this.#answered = 0;
    return advanced;
  }

  /** Whether a refusal of `prevIndex` is new information. Answers may be late, duplicated or out of order. */
  isRefusalNew(prevIndex: number): boolean {
    if (this.state === 'probe') return prevIndex === this.nextIndex - 1 && prevIndex > this.matchIndex;
    return this.state === 'replicate' && prevIndex > this.matchIndex && prevIndex < this.nextIndex;
  }
}
