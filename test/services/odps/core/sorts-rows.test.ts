import { expect, it } from 'vitest';
import { sortsRows } from '../../../../services/odps/core/sorts-rows.ts';

it.each([
  'from a ORDER /* why */ BY x',
  'select * from (from a order by x) where y',
  'with b as (select * from a order by all) from b',
  '((from a) union all (from b) order by 1)',
  'from (with b as (from a) from b order by x)',
  'select sum(x) over (order by y) from a order by 1',
])('finds the order of %s', (sql) => expect(sortsRows(sql)).toBe(true));

it.each([
  'from orders join "order" using (id)',
  "select 'order by' from a -- order by x",
  'from a qualify row_number() over (partition by extract(day from t) order by x) = 1',
  'select list(x order by y), mode() within group (order by x) from a window w as (order by x)',
])('finds no order in %s', (sql) => expect(sortsRows(sql)).toBe(false));
