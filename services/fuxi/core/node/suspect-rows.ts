/**
 * Tells bad rows from an outage of the service that a task calls. A single row whose call has failed is only a *suspect*, and the attempt goes on
 * with the next rows. It is blamed when it has failed twice between two calls that succeeded. While all calls fail, each waits longer than the
 * last. If they still fail after `PATIENCE_MS`, the rows are blamed after all.
 */

/** While untried rows are left, and again after the last. The second is longer than the block of a limit per minute, and delays a task whose last row is bad. */
export const PATIENCE_MS = { meanwhile: 300_000, atEnd: 120_000 };
const DELAY_MS = { first: 1_000, max: 30_000 };
const STRIKES_MAX = 2;

export interface Suspect {
  row: number;
  error: string;
}

export class SuspectRows {
  /** By row. The next to be tried comes first. */
  readonly #suspects = new Map<number, Suspect & { strikes: number }>();
  #hasSucceeded = false;
  #isAtEnd = false;
  /** The suspect of the last call, if the call before that has succeeded. */
  #lone: { strikes: number } | undefined;
  /** Since the last success: the failures of single rows, and the waits. */
  #streak = { rows: 0, waits: 0, waitedMs: 0 };

  get firstRow(): number {
    return Math.min(...this.#suspects.keys());
  }

  get #hasGivenUp(): boolean {
    return this.#streak.waitedMs >= PATIENCE_MS[this.#isAtEnd ? 'atEnd' : 'meanwhile'];
  }

  /** @param isLast no other rows are left, whose success could show that the service works */
  next(isLast: boolean): number | undefined {
    if (isLast && !this.#isAtEnd) [this.#isAtEnd, this.#streak.waitedMs] = [true, 0];
    return isLast || this.#hasSucceeded ? this.#suspects.keys().next().value : undefined;
  }

  recordSuccess(from: number): void {
    if (this.#lone) this.#lone.strikes++;
    this.#lone = undefined;
    this.#suspects.delete(from);
    this.#hasSucceeded = true;
    this.#streak = { rows: 0, waits: 0, waitedMs: 0 };
  }

  /** @param suspect set if the call had a single row */
  recordFailure(suspect?: Suspect): void {
    const entry = suspect && { ...suspect, strikes: this.#suspects.get(suspect.row)?.strikes ?? 0 };
    if (entry) {
      this.#suspects.delete(entry.row);
      this.#suspects.set(entry.row, entry);
      this.#streak.rows++;
    }
    this.#lone = this.#hasSucceeded ? entry : undefined;
    this.#hasSucceeded = false;
  }

  /** The wait before the next call. */
  takeDelayMs(): number {
    const streak = this.#streak;
    if (streak.rows < 2 || this.#hasGivenUp) return 0;
    const delayMs = Math.min(DELAY_MS.max, DELAY_MS.first * 2 ** streak.waits++);
    streak.waitedMs += delayMs;
    return delayMs;
  }

  /** Removes the rows that are known to be bad. */
  takeBlamed(): Suspect[] {
    const blamed = [...this.#suspects.values()].filter(({ strikes }) => strikes >= STRIKES_MAX || this.#hasGivenUp);
    for (const { row } of blamed) this.#suspects.delete(row);
    return blamed.sort((a, b) => a.row - b.row);
  }
}
