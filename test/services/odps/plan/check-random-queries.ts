import { seededRandom } from '../../../helpers/seeded-random.ts';
import { openQueriesUnderTest } from './queries-under-test.ts';
import { type OperatorName, randomFiles, randomQuery } from './random-queries.ts';

/**
 * Makes tables and queries from a seed, and fails if the stages of a query give other rows than one DuckDB.
 * @returns how many of the queries were split, and did not run as one task
 */
export async function checkRandomQueries(seed: number, top: OperatorName, count: number): Promise<number> {
  const random = seededRandom(seed);
  const queries = await openQueriesUnderTest({
    large: { files: randomFiles(random, 4) },
    other: { files: randomFiles(random, 3) },
    small: { files: randomFiles(random, 1) },
  });
  let split = 0;
  try {
    for (let i = 0; i < count; i++) {
      const sql = randomQuery(random, ['large', 'other', 'small'], top, [1, 2, 1, 3][i % 4]!);
      const { notes } = await queries.check(sql, 2).catch((error) => {
        throw new Error(`with seed ${seed}: ${sql}`, { cause: error });
      });
      if (!notes.some((note) => note.startsWith('the whole query'))) split++;
    }
  } finally {
    await queries.close();
  }
  return split;
}
