/** Percentages of the requests, by version. */
export type Shares = Readonly<Record<string, number>>;

/**
 * Smooth weighted round-robin over versions, so that each gets its share even of a few requests. Each request adds every version's share to its
 * credit; the version with the most credit gets the request and pays for it. Versions that `shares` does not list get the rest together.
 */
export class TrafficSplit {
  readonly #versions: { version: string | undefined; share: number; credit: number }[];
  readonly #shares: Shares;

  constructor(shares: Shares) {
    const rest = 100 - Object.values(shares).reduce((sum, share) => sum + share, 0);
    this.#shares = shares;
    this.#versions = [...Object.entries(shares), [undefined, rest] as const].map(([version, share]) => ({ version, share, credit: 0 }));
  }

  /** @returns a predicate for the versions that may get the next request */
  next(): (version: string) => boolean {
    let best = this.#versions[0]!;
    for (const turn of this.#versions) {
      turn.credit += turn.share;
      if (turn.credit > best.credit) best = turn;
    }
    best.credit -= 100;
    const { version } = best;
    return version === undefined ? (other) => !Object.hasOwn(this.#shares, other) : (other) => other === version;
  }
}
