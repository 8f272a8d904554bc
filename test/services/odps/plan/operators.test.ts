import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { diffQuery } from '../../../../services/fuxi/core/diff/diff-query.ts';
import { AGGREGATES } from '../../../../services/odps/plan/aggregate-settings.ts';
import { openQueriesUnderTest, type QueriesUnderTest } from './queries-under-test.ts';
import { CALLS, callSql } from './random-aggregates.ts';

/** Rows 0 to 59, dealt out to three files, so that neighbours are in different instances. */
const events = (keys: number): string[] =>
  [0, 1, 2].map(
    (file) => `select x as id, nullif(x % ${keys}, 3) as k, (x * 7 % 11)::integer as n, (x / 4)::decimal(9, 2) as price,
      date '2024-02-20' + (x // 2)::integer as day, timestamptz '2024-03-30 00:00:00+00' + to_hours(x::integer) as t,
      time '01:00:00' + to_minutes(x::integer) as clock, null::boolean as unknown
    from range(${file}, 60, 3) r(x)`,
  );

let queries: QueriesUnderTest;
beforeAll(async () => {
  queries = await openQueriesUnderTest({
    a: { files: events(5) },
    b: { files: events(7) },
    few: { files: [events(5)[0]!] },
    huge: { files: ['9007199254740992', '1', '0'].map((value) => `select ${value}::bigint as n`) },
  });
});
afterAll(() => queries.close());

const lines = (text: string): string[] => text.trim().split(/\n\s*/);

async function expectSplit(sql: string): Promise<void> {
  const { notes, stages } = await queries.check(sql);
  expect(notes.filter((note) => note.startsWith('the whole query'))).toEqual([]);
  expect(stages.map(({ instances }) => instances)).toContain('all');
}

describe('stages give the rows of one DuckDB', () => {
  test.each([[['id']], [undefined]])('for the diff of a trial, by the key %j', (key) => {
    const columns = (price: string) =>
      Object.entries({ id: 'BIGINT', k: 'BIGINT', t: 'TIMESTAMPTZ', price }).map(([name, type]) => ({ name, type }));
    return expectSplit(diffQuery({ from: 'a', columns: columns('DOUBLE') }, { from: 'b', columns: columns('DECIMAL(9,2)') }, key));
  });

  test.each(
    lines(`
      order by id range between 2 preceding and current row
      partition by k order by id desc range between 7 preceding and 5 following
      order by k nulls first range between 1 following and 2 following
      order by id * 2 range between n preceding and 0 following exclude current row
      order by id - 1 range 0 preceding
      order by price range between 0.5 preceding and 0.25 preceding
      order by day range 3 preceding
      order by day range between interval 36 hours preceding and interval 1 day following
      order by t desc range interval 1 day preceding
      order by clock range interval 5 minutes preceding`),
  )('for a sum over (%s)', (window) => expectSplit(`select id, sum(n) over (${window}) from a`));

  test.each(
    lines(`
      select few.id, a.id from few asof join a on few.id > a.id
      select few.id, a.id from few asof join a on few.k = a.k and few.id < a.id
      select few.id, a.id from few asof left join a on few.id > a.id
      select x, a.id from range(9) r(x) asof join a on x >= a.id
      select a.id, b.id from a asof join b on a.id > b.id
      select a.id, b.id from a asof left join b on a.k = b.k and a.id > b.id and a.id - b.id < 4
      select m.id, a.id from (select max(id) as id from b group by k) m asof join a on m.id > a.id`),
  )('for an asof join: %s', expectSplit);

  test.each(
    lines(`
      select a.k, a.n, b.k, count(*) from a join b on a.k = b.k group by rollup (a.k, a.n, b.k)
      select a.k, b.k, grouping(a.k), grouping(b.k), sum(a.n) from a join b on a.k = b.k group by cube (a.k, b.k)
      select a.k, b.k, median(a.n) from a join b on a.k = b.k group by grouping sets (a.k, b.k)
      select k, n, count(distinct k) from a group by grouping sets (k, n)
      select k, g, b.id from (select k, grouping(k) as g from a group by k) join b using (k)
      select id, (select min(b.k) from b group by grouping sets (a.k, b.k) having a.k = b.k) from a`),
  )('for grouping sets: %s', expectSplit);

  test.each(
    lines(`
      select distinct k from a order by k, n
      select distinct k from a order by k, n limit 3
      select distinct k + 1, k from a order by 1, id desc
      select count(*) from (select distinct k from a order by n)
      select k, b.id from (select distinct k from few order by id) join b using (k)`),
  )('for distinct rows with an order: %s', expectSplit);

  test.each(
    lines(`
      select count_if(unknown), countif(unknown), count(unknown) from a
      select k, count_if(unknown), count_if(n > 100), count_if(n > 1) filter (where k = 1) from a group by k
      select count_if(n > 1), count(distinct k) from a where id < 0
      select count(distinct 1), sum(distinct 2) from a where id < 0
      select avg(n) - 3002399751580331, avg(-n) + 3002399751580331 from huge`),
  )('for an aggregate: %s', expectSplit);

  test('for every aggregate that they may call', async () => {
    // Only DuckDB's optimiser calls these two.
    const called = new Set(['count_star', 'sum_no_overflow', ...CALLS.map(({ name }) => name)]);
    expect([...AGGREGATES].filter((name) => !called.has(name))).toEqual([]);
    const values = (suffix: string): string => CALLS.map((call) => callSql(call, { X: 'day', Y: 'n', N: 'n', M: 'id' }, suffix)).join(', ');
    await expectSplit(`select k, ${values('')} from a group by k`);
    await expectSplit(`select id, ${values(' over (partition by k)')} from a`);
  });
});

describe('a filter on a rank', () => {
  test.each(
    lines(`
      select * from a qualify row_number() over (partition by k order by id desc) = 1
      select * from (select *, row_number() over (partition by k, n % 2 order by t) as rn from a) where rn <= 3
      select id from a qualify row_number() over (partition by k order by n, id) = 2 and n > 0
      select id from a qualify rank() over (partition by k order by n) < 3
      select id from a qualify dense_rank() over (order by n desc) <= 2`),
  )('is split, and instances send only their own first rows: %s', async (sql) => {
    const { stages, notes } = await queries.check(sql);
    expect(notes).toEqual([]);
    expect(stages[0]).toMatchObject({ instances: 'all', sql: expect.stringContaining(' qualify ') });
  });

  test.each(
    lines(`
      select id from a qualify row_number() over (partition by k order by id) > 1
      select id, count(*) over (partition by k order by id desc) from a qualify row_number() over (partition by k order by id) = 1
      select id from a qualify row_number() over (partition by k order by id) = 3 or n = 1
      select id from a qualify ntile(2) over (partition by k order by id) = 1`),
  )('keeps the rows that something else needs: %s', expectSplit);
});

test.each([
  ['select a.id, b.id from a asof right join b on a.id > b.id', 'it has the join RIGHT'],
  ['select a.id, b.id from a asof join b on a.id > b.id and (a.k = b.k or a.k = b.k)', 'it has an asof join with an unusual condition'],
  ['select count(*) from a positional join b', 'it has the operator LOGICAL_POSITIONAL_JOIN'],
  ['select bitstring_agg(n, 0, 11)::varchar from a', 'it has the type BIT'],
  ['select sum(n) over (order by 1 + 1 range 1 preceding) from a', "the offset of a window's range can't be read from its plan"],
])('what is not known to be safe runs as one task: %s', async (sql, reason) => {
  expect((await queries.check(sql)).notes).toEqual([`the whole query: one instance runs it, because ${reason}`]);
});
