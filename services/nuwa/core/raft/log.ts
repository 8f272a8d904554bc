import { assertInvariant } from '../../../base/assert.ts';
import type { Entry, GroupConfig, SnapshotMetadata } from './types.ts';

/**
 * Raft's log in memory (Ongaro's dissertation, sections 3.5 and 5.1). A snapshot replaces its beginning, and `mark` is the snapshot's last entry.
 * Some entries before `mark` are kept for followers that lag behind, so memory has all entries after `base`.
 *
 *     … discarded …  base │ kept for followers … mark │ … lastIndex
 *
 * 1. entries[i].index = base.index + 1 + i; terms never decrease.
 * 2. base.index ≤ mark.index ≤ lastIndex.
 * 3. configs: the latest configuration at or before the mark, and all after it, ascending; never empty.
 *
 * Methods return the entries themselves, never copies of their data, which can be large.
 */
export class RaftLog {
  #entries: Entry[] = [];
  #base: { index: number; term: number; timeMs: number };
  #mark: { index: number; term: number };
  #configs: { index: number; config: GroupConfig }[];

  constructor(snapshot: SnapshotMetadata, stored: readonly Entry[] = []) {
    this.#base = { index: snapshot.index, term: snapshot.term, timeMs: 0 };
    this.#mark = { index: snapshot.index, term: snapshot.term };
    this.#configs = [{ index: snapshot.index, config: snapshot.config }];
    this.append(stored.filter(({ index }) => index > snapshot.index));
  }

  get lastIndex(): number {
    return this.#base.index + this.#entries.length;
  }

  get lastTerm(): number {
    return this.#entries.length > 0 ? this.#entries[this.#entries.length - 1]!.term : this.#base.term;
  }

  /** A new entry must not have an earlier time than this. */
  get lastTimeMs(): number {
    return this.#entries.length > 0 ? this.#entries[this.#entries.length - 1]!.timeMs : this.#base.timeMs;
  }

  /** The last discarded entry. Entries after it can be sent. */
  get baseIndex(): number {
    return this.#base.index;
  }

  get mark(): { readonly index: number; readonly term: number } {
    return this.#mark;
  }

  /** The latest configuration in the log. It is in force even if it is not committed yet (section 4.1). */
  get config(): GroupConfig {
    return this.#configs[this.#configs.length - 1]!.config;
  }

  get configIndex(): number {
    return this.#configs[this.#configs.length - 1]!.index;
  }

  /** Undefined for entries that are not in memory. */
  termAt(index: number): number | undefined {
    if (index === this.#base.index) return this.#base.term;
    return this.#entries[index - this.#base.index - 1]?.term;
  }

  /** The entries from `from` to `to`, both included. */
  slice(from: number, to: number): Entry[] {
    return this.#entries.slice(from - this.#base.index - 1, to - this.#base.index);
  }

  /** Entries from `from` on, up to `bytesMax` of data, but at least one if there is any. */
  sliceOfBytes(from: number, bytesMax: number): Entry[] {
    const start = from - this.#base.index - 1;
    let end = start;
    for (let bytes = 0; end < this.#entries.length; end++) {
      bytes += this.#entries[end]!.data.length;
      if (bytes > bytesMax && end > start) break;
    }
    return this.#entries.slice(start, end);
  }

  append(entries: readonly Entry[]): void {
    for (const entry of entries) {
      assertInvariant(entry.index === this.lastIndex + 1, `entry ${entry.index} follows ${this.lastIndex}`);
      assertInvariant(entry.term >= this.lastTerm, `term ${entry.term} follows term ${this.lastTerm}`);
      this.#entries.push(entry);
      if (entry.config) this.#configs.push({ index: entry.index, config: entry.config });
    }
  }

  /** Removes all entries from `index` on. If configurations are among them, the one before them is in force again (section 4.1). */
  truncateFrom(index: number): void {
    assertInvariant(index > this.#mark.index, `entry ${index} cannot be removed, because a snapshot has entry ${this.#mark.index}`);
    this.#entries.length = index - this.#base.index - 1;
    while (this.configIndex >= index) this.#configs.pop();
  }

  /** Call after a snapshot has covered the entries up to `index`. Discards them, except for the newest `keptBytesMax` of data. */
  compact(index: number, keptBytesMax: number): void {
    if (index <= this.#mark.index) return;
    const term = this.termAt(index);
    assertInvariant(term !== undefined, `compacted up to ${index}, in memory are ${this.#base.index}..${this.lastIndex}`);
    this.#mark = { index, term };
    while (this.#configs.length > 1 && this.#configs[1]!.index <= index) this.#configs.shift();
    let first = index - this.#base.index;
    for (let bytes = 0; first > 0; first--) {
      bytes += this.#entries[first - 1]!.data.length;
      if (bytes > keptBytesMax) break;
    }
    if (first === 0) return;
    const last = this.#entries[first - 1]!;
    this.#base = { index: last.index, term: last.term, timeMs: last.timeMs };
    this.#entries = this.#entries.slice(first);
  }

  /** Replaces the whole log by a snapshot from another server. */
  reset(mark: SnapshotMetadata): void {
    this.#entries = [];
    this.#base = { index: mark.index, term: mark.term, timeMs: 0 };
    this.#mark = { index: mark.index, term: mark.term };
    this.#configs = [{ index: mark.index, config: mark.config }];
  }

  /** The first index in memory with the same term as the entry at `index`. Terms are ascending, so this is a binary search. */
  firstIndexOfTermAt(index: number): number {
    const term = this.termAt(index)!;
    return this.#firstAbove(term - 1);
  }

  /** The last index at or before `index` whose term is at most `term`; the index of the base if there is none in memory. */
  lastIndexUpToTerm(term: number, index: number): number {
    return Math.max(this.#base.index, Math.min(this.#firstAbove(term) - 1, index));
  }

  /** The first index in memory with a term above `term`, or the one after the last entry. */
  #firstAbove(term: number): number {
    let low = 0;
    let high = this.#entries.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      if (this.#entries[middle]!.term > term) high = middle;
      else low = middle + 1;
    }
    return this.#base.index + 1 + low;
  }
}
