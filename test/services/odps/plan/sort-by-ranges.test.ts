import { afterAll, beforeAll, expect, test } from 'vitest';
import { seededRandom } from '../../../helpers/seeded-random.ts';
import { seeds } from '../../../helpers/seeds.ts';
import { openQueriesUnderTest, type QueriesUnderTest } from './queries-under-test.ts';

const VALUES = {
  number: '[-3, 0, 7, 9223372036854775807, null]',
  real: "['nan', '-inf', '-0.0', '0.0', '1.5', 'inf', null]::double[]",
  text: "['', 'a', 'A', 'ab', 'a' || chr(0), 'é', '飞', null]",
  money: '[-0.01, 0, 12.5, null]::decimal(20, 2)[]',
  day: "['0001-01-01', '2026-01-31', 'infinity', null]::date[]",
  span: "['1 month', '30 days', '29 days', '31 days', null]::interval[]",
  items: '[[], [1], [1, null], [null], [1, 2], null]',
  pair: "[{a: 1, b: 'x'}, {a: null, b: 'y'}, {a: 1, b: null}, null]",
};
const columns = Object.entries(VALUES).map(
  ([name, list], i) => `(${list})[1 + (hash(range * 16 + ${i}) % len(${list}))::int] as "${name}"`,
);

let queries: QueriesUnderTest;
beforeAll(async () => {
  queries = await openQueriesUnderTest({
    t: { files: [0, 1, 2, 3].map((i) => `select range as id, ${columns} from range(${300 * i}, ${300 * i + 300})`) },
  });
});
afterAll(() => queries?.close());

test.each([...Array(seeds(48, 8)).keys()])('a random order gives ordered parts, with seed %i', async (seed) => {
  const [random, names] = [seededRandom(seed), Object.keys(VALUES)];
  const keys = [seed % names.length, random.int(names.length)].map(
    (i) => `"${names[i]}" ${['asc', 'desc'][random.int(2)]} nulls ${['first', 'last'][random.int(2)]}`,
  );
  const { notes, result } = await queries.checkOrder(`select id + 1 from t order by ${keys}, id`, 2 + random.int(6));
  expect(notes).toEqual([]);
  expect(Math.max(...result.parts!)).toBeLessThan(2 * Math.min(...result.parts!));
});

test.each([
  'select id from t where id % 5000 = 4999 order by id',
  'select id from t where id % 5000 = 7 order by id',
  'select "day" from t order by "day" desc',
  'select (id - 600)::int as short from t order by short',
  'select id // 5000 as same from t order by same',
  'select id % 97 as k, sum(id) as total from t group by k order by total desc, k',
  'select a.id from t a join t b on a.id = b.id + 1 order by b.text, 1',
])('%s ends in parts', async (sql) => {
  expect((await queries.checkOrder(sql, 3)).result.parts).toHaveLength(3);
});
