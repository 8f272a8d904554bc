import { expect, test } from 'vitest';
import { seeds } from '../../../helpers/seeds.ts';
import { checkRandomQueries } from './check-random-queries.ts';
import { OPERATORS } from './random-queries.ts';

/** `npm run soak -- queries` goes on with other seeds. */
const SEED = 1;
const QUERIES = seeds(16, 8);

test.each(OPERATORS)('random queries with the outermost operator %s give the answers of DuckDB, and most are split', async (top) => {
  expect(await checkRandomQueries(SEED, top, QUERIES)).toBeGreaterThan(QUERIES / 2);
});
