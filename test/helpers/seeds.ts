/** The seed of this run. The runner draws and prints it, and `FEITIAN_SEED` sets it. Tests take their random choices from it. */
export const RUN_SEED: number = Number(process.env.FEITIAN_SEED ?? 1);

const isQuick = process.env.FEITIAN_TEST_ROUNDS !== 'all';

/**
 * The number of seeds or rounds of a randomised test: `all` of them, or an eighth in `npm test`.
 * @param least the fewest rounds that reach every case which the test asserts to have seen
 */
export function seeds(all: number, least = 1): number {
  return isQuick ? Math.max(least, Math.ceil(all / 8)) : all;
}

/** All of the cases, or every eighth in `npm test`. */
export function sample<T>(all: readonly T[]): T[] {
  return all.filter((_, i) => !isQuick || (i + RUN_SEED) % 8 === 0);
}
