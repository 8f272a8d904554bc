import { checkRandomQueries } from '../services/odps/plan/check-random-queries.ts';
import { OPERATORS } from '../services/odps/plan/random-queries.ts';

const QUERIES = 20;

/** Runs random queries in stages and in one DuckDB, with one seed after the other, until the time is over or two answers differ. */
export async function run({ minutes, seed, say }: { minutes: number; seed?: number; say: (line: string) => void }): Promise<void> {
  const endMs = performance.now() + minutes * 60_000;
  let next = seed ?? 1 + Math.floor(Math.random() * 2 ** 30);
  do {
    let split = 0;
    for (const top of OPERATORS) split += await checkRandomQueries(next, top, QUERIES);
    say(`seed ${next++}: ${OPERATORS.length * QUERIES} queries gave the same rows, and ${split} of them were split`);
  } while (performance.now() < endMs);
}
