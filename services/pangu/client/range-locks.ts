interface Lock {
  from: number;
  to: number;
  done: Promise<void>;
}

/**
 * Locks ranges of a file. Operations on overlapping ranges run in the order of their calls, all others in parallel. So two writes to the same
 * bytes have the same result on every replica.
 */
export class RangeLocks {
  readonly #held = new Set<Lock>();

  async hold<T>(from: number, to: number, work: () => Promise<T>): Promise<T> {
    const overlapping = this.settled(from, to);
    let release!: () => void;
    const held: Lock = { from, to, done: new Promise((resolve) => (release = resolve)) };
    this.#held.add(held);
    try {
      if (overlapping) await overlapping;
      return await work();
    } finally {
      this.#held.delete(held);
      release();
    }
  }

  /** Waits for the running operations that overlap the range; returns undefined if there are none. */
  settled(from: number, to: number): Promise<unknown> | undefined {
    const overlapping = [...this.#held].filter((other) => other.from < to && from < other.to);
    return overlapping.length > 0 ? Promise.all(overlapping.map(({ done }) => done)) : undefined;
  }
}
