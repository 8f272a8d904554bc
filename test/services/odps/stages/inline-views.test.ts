import { DuckDBInstance } from '@duckdb/node-api';
import { expect, test } from 'vitest';
import { inlineViews } from '../../../../services/odps/stages/inline-views.ts';

const VIEWS = [
  { name: 'big', query: 'select range as n from range(10) where range > 7 -- all' },
  { name: 'two words', query: 'from big, range(2)' },
];

test.each([
  ['select sum(n)::int from "two words"', [[34]]],
  ['with a as (select n + 1 as n from big) select n::int from a order by 1 desc', [[10], [9]]],
  ['with recursive a as (select 1 as n union all select n + 1 from a where n < 3) select sum(a.n)::int from a, big', [[12]]],
  ['select n::int from big union all select 1 order by 1 limit 2', [[1], [8]]],
  ['with big as (select n * 2 as n from big) select n::int from big order by 1', [[16], [18]]],
  ['with "BIG" as (select 1 as n) select (select sum(n) from "two words")::int, n from big', [[34, 1]]],
  ['with recursive big as (from big union select n + 1 from big where n < 10) select sum(n)::int from big', [[27]]],
  ['(with a as (from big) select count(*)::int from a)', [[2]]],
  ['select n::int as a, 1 as a from big order by n desc limit 1; -- the last', [[9, 1]]],
])('a query has its views in it: %s', async (sql, rows) => {
  const connection = await (await DuckDBInstance.create()).connect();
  expect((await connection.runAndReadAll(inlineViews(sql, VIEWS))).getRows()).toEqual(rows);
});
