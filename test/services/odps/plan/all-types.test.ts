import { afterAll, beforeAll, expect, test } from 'vitest';
import { openQueriesUnderTest, type QueriesUnderTest } from './queries-under-test.ts';

const LEVEL = "ENUM('low', 'it''s high', '10', '9')";
/** The files have the stored types. */
const file = (start: number): string => `select range as id, ['low', 'it''s high', '10', '9', null][range % 5 + 1] as level,
  [range % 3, 0.5]::float[] as pair, (range % 7 - 3 || ' microseconds') as gap, (9007199254740993 + range)::decimal(38, 0) as total
  from range(${start}, ${start + 20})`;

let queries: QueriesUnderTest;
beforeAll(async () => {
  const types = { level: LEVEL, pair: 'FLOAT[2]', gap: 'INTERVAL', total: 'HUGEINT' };
  queries = await openQueriesUnderTest({ t: { files: [0, 20, 40].map(file), types } });
});
afterAll(() => queries?.close());

test.each([
  'select level, sum(total) // 60, max(level), min(gap) from t group by level',
  `select id, level from t where level < '10'::${LEVEL} and total > 9007199254740995`,
  "select id from t where level = 'it''s high' or level::varchar > '9'",
  'select a.id, b.level from t a join t b on a.level = b.level and a.id = b.id + 5',
  'select pair, count(*) from t where pair <> [1, 0.5]::float[2] group by pair',
  'select id % 4, list_sort(list(gap)), max([total]) from t group by all',
])('%s is split, and keeps its types', async (sql) => {
  const { stages, notes } = await queries.check(sql);
  expect(
    stages.map(({ instances }) => instances),
    String(notes),
  ).toContain('all');
});

test('an enum is sorted in the order of its labels', () => queries.checkOrder('select level, id from t order by level, id', 3));
