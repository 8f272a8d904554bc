/** A source of random numbers that can be replaced: real in processes, seeded in tests and simulators. */
export interface Random {
  /** Uniform in [0, 1). */
  next(): number;
  /** Uniform integer in [0, below). */
  int(below: number): number;
}

export const systemRandom: Random = { next: () => Math.random(), int: (below) => Math.floor(Math.random() * below) };
