/** The seed of this run. The runner draws and prints it, and `FEITIAN_SEED` sets it. Tests take their random choices from it. */
export const RUN_SEED: number = Number(process.env.FEITIAN_SEED ?? 1);

/** Set by `npm run soak -- variants`, which adds rounds, and slow variants of what CI tests in another way. */
export const RUNS_VARIANTS: boolean = process.env.FEITIAN_TEST_VARIANTS === 'on';

const isQuick = (process.env.FEITIAN_TEST_SUITE ?? 'quick') === 'quick';

/**
 * The number of seeds or rounds of a randomised test: an eighth of `all` in `npm test`, a third in `test:all`, and all in the soak `variants`.
 * @param least the fewest rounds that reach every case which the test asserts to have seen
 */
export function seeds(all: number, least = 1): number {
  return RUNS_VARIANTS ? all : Math.max(least, Math.ceil(all / (isQuick ? 8 : 3)));
}

/** All of the cases, or every eighth in `npm test`. */
export function sample<T>(all: readonly T[]): T[] {
  return all.filter((_, i) => !isQuick || (i + RUN_SEED) % 8 === 0);
}
