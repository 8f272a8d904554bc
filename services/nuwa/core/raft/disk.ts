import { assertInvariant } from '../../../base/assert.ts';

/**
 * Tracks which writes of a Raft server have reached the disk. Writes have ascending numbers (`seq`), and finish in that order; several can be in
 * flight. A counter is not enough, because a follower may replace entries whose write is still in flight. When the old write finishes, the disk has
 * entries that are no longer in the log, which must not count for the new entries with the same indexes. Hence `truncatedFrom` lowers the index that
 * each write in flight will confirm. The later write of the new entries invalidates the old ones on the disk (see DiskWrite). Invariants:
 * 1. `writtenIndex` ≤ last index of the log; up to there the disk has the current log.
 * 2. No write in flight confirms an entry that was truncated after the write was issued.
 */
export class Disk {
  /** Numbers of the last issued write, the last finished write, and the last issued write with a hard state (Raft's term and vote). */
  issuedSeq = 0;
  writtenSeq = 0;
  hardStateSeq = 0;
  writtenIndex: number;
  readonly #inFlight: { seq: number; index: number }[] = [];

  constructor(writtenIndex: number) {
    this.writtenIndex = writtenIndex;
  }

  get idle(): boolean {
    return this.writtenSeq === this.issuedSeq;
  }

  /** False while the current term or vote is not on disk. Messages that depend on them must then wait (Raft dissertation, section 3.3). */
  get hasHardState(): boolean {
    return this.hardStateSeq <= this.writtenSeq;
  }

  /** @returns the number of a write after which the disk has the log up to `index` */
  issue(index: number, withHardState: boolean): number {
    const seq = ++this.issuedSeq;
    if (withHardState) this.hardStateSeq = seq;
    this.#inFlight.push({ seq, index });
    return seq;
  }

  markWritten(seq: number): void {
    assertInvariant(seq <= this.issuedSeq, `write ${seq} is done, the last issued is ${this.issuedSeq}`);
    while (this.#inFlight.length > 0 && this.#inFlight[0]!.seq <= seq) {
      const { index } = this.#inFlight.shift()!;
      this.writtenIndex = Math.max(this.writtenIndex, index);
    }
    this.writtenSeq = Math.max(this.writtenSeq, seq);
  }

  truncatedFrom(index: number): void {
    this.writtenIndex = Math.min(this.writtenIndex, index - 1);
    for (const write of this.#inFlight) write.index = Math.min(write.index, index - 1);
  }

  /** The log was replaced by a snapshot up to `index`, which is on disk. Earlier writes confirm nothing beyond it. */
  reset(index: number): void {
    this.writtenIndex = index;
    for (const write of this.#inFlight) write.index = index;
  }
}
