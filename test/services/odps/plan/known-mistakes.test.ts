import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { openQueriesUnderTest, type QueriesUnderTest } from './queries-under-test.ts';

/** Wrong answers that people got from other engines which share a query out. The number is that of their report. */
let queries: QueriesUnderTest;
beforeAll(async () => {
  queries = await openQueriesUnderTest({
    orders: {
      files: [
        'select * from (values (1, 10), (2, 20)) v(id, customer)',
        'select 3 as id, null::integer as customer',
        'select 4 as id, 20 as customer',
      ],
    },
    customers: { files: ["select * from (values (10, 'Ann'), (20, 'Bo'), (30, 'Cy')) v(id, name)"] },
    measured: { files: ['select 1::bigint as x', 'select 1.5::double as x', 'select 9007199254740991 as x'], types: { x: 'DOUBLE' } },
    visits: {
      files: [0, 1, 2].map(
        (file) => `select timestamp '2024-03-30 00:00:00' + to_hours((x * 3 + ${file})::integer) as t, x % 3 as page from range(32) r(x)`,
      ),
    },
    'pangu://local/it\'s "new".csv': { files: ['select 1 as "a b", 2 as "select"', 'select 3 as "a b", 4 as "select"'] },
    nothing: { files: ['select 1 as id, 2.5 as price where false', 'select 1 as id, 2.5 as price where false'] },
  });
});
afterAll(() => queries.close());

const rowsOf = async (sql: string): Promise<string[]> =>
  (await queries.check(sql)).result.rows.map((row) => row.map(String).join(' ')).sort();

test('rows without a match come once, also if every instance has them (datafusion-ballista 1055)', async () => {
  expect(await rowsOf('select name, orders.id from customers left join orders on customer = customers.id')).toEqual([
    'Ann 1',
    'Bo 2',
    'Bo 4',
    'Cy null',
  ]);
  expect(await rowsOf('select name from customers anti join orders on customer = customers.id')).toEqual(['Cy']);
  expect(await rowsOf('select count(*) from orders full join customers on customer = customers.id')).toEqual(['5']);
});

test('one null in any file makes "not in" unknown for all rows (datafusion-ballista 2188)', async () => {
  expect(await rowsOf('select name from customers where id not in (select customer from orders)')).toEqual([]);
  expect(await rowsOf('select name from customers where id not in (select customer from orders where customer is not null)')).toEqual([
    'Cy',
  ]);
});

test('distinct pairs are counted by their second column (StarRocks 43223)', async () => {
  expect(await rowsOf('select page, count(*) from (select distinct t::date as day, page from visits) group by page')).toEqual([
    '0 4',
    '1 4',
    '2 4',
  ]);
});

test('whole numbers in one file and decimals in the next keep their values (duckdb 17126)', async () => {
  expect(await rowsOf('select x from measured where x > 1')).toEqual(['1.5', '9007199254740991']);
});

test('a filter on one day finds its first and last instant, and no other (trino 20530)', async () => {
  const ofDay = await rowsOf("select min(t), max(t), count(*) from visits where t::date = '2024-03-31'");
  expect(ofDay).toEqual(['2024-03-31 00:00:00 2024-03-31 23:00:00 24']);
  expect(await rowsOf("select min(t), max(t), count(*) from visits where t >= '2024-03-31' and t < date '2024-03-31' + 1")).toEqual(ofDay);
});

describe('tables as people have them', () => {
  test('names may have quotes, blanks and slashes, and be words of SQL', async () => {
    const sql = `select "select", sum("a b") as "sum "" of 'a b'", 1 as x, 2 as x from "pangu://local/it's ""new"".csv" group by all`;
    expect(await rowsOf(sql)).toEqual(['2 1 1 2', '4 3 1 2']);
  });

  test.each([
    'select count(*), sum(price), max(id) from nothing',
    'select id, sum(price) from nothing group by id',
    'select * from nothing order by id limit 3',
    'select name, price from customers left join nothing using (id)',
    'select name from customers where id not in (select id from nothing)',
    'select id, row_number() over (partition by price) from nothing',
  ])('they may be empty: %s', async (sql) => {
    await queries.check(sql);
  });

  test('there may be fewer files than instances, and fewer values than partitions', async () => {
    await queries.check('select customer, count(*) from orders join customers on customers.id = customer group by 1', 7);
  });
});
