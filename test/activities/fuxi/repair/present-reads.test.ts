import { expect, test } from 'vitest';
import { readPresentReads } from '../../../../activities/fuxi/repair/read-present-reads.ts';
import { parseQueries } from '../../../../infra/roles/sql-parser.ts';
import { dailyJob, openJobAt } from '../../../helpers/linked-job.ts';

const jobAt = await openJobAt();
const PARTITIONS: Record<string, string[]> = { daily: ['day'], regional: ['region'] };
const readTable = async (name: string) => ({ files: [], columns: [], partitionedBy: PARTITIONS[name] ?? [] });
const lineage = { liveOutputs: async () => ({ outputs: [{ location: 'app.sessions' }, { location: '/latest' }] }) };
const shop = (source: object) => ({ input: { connection: 'shop', ...source } });

async function describeReads(sql: string, more: object): Promise<string> {
  const document = dailyJob(sql, { output: { table: 'o', partition: { day: '{date}' } }, ...more });
  const reads = await readPresentReads(
    { readTable, lineage, parseQueries },
    document,
    await jobAt(document, '2026-01-01'),
    await jobAt(document, '2027-02-02'),
  );
  return reads.map(({ name, isSnapshot, isByDay }) => (isSnapshot ? `snapshot of ${name}` : isByDay ? `day of ${name}` : name)).join();
}

test.each<[string, object, string]>([
  ['from input', shop({ table: 'stock' }), 'snapshot of shop'],
  ['from input', shop({ query: "select '{date}' as d, n from stock where n > 0" }), 'snapshot of shop'],
  ['from input', shop({ query: "select * from `orders` where d = '{date}'" }), 'day of shop'],
  ['from input', shop({ table: 'orders_{date:yyyyMMdd}' }), 'day of shop'],
  ["from input where d = '{date}'", shop({ table: 'orders' }), 'day of shop'],
  ["select '{date}' as d, * from stock", { output: { table: 'o', append: true } }, 'snapshot of stock'],
  ["select '{date}' as d, * from stock", { output: { table: 'o', key: ['d'] } }, 'snapshot of stock'],
  ["select '{date}' as d, * from stock", { output: { table: 'o' } }, ''],
  ['from input', { ...shop({ table: 'stock', since: 'at' }), output: { table: 'o', key: ['id'] } }, ''],
  ["from orders where strftime(seen, '%Y-%m-%d') = '{date}'", {}, ''],
  ["from orders o join prices using (id) where o.d = '{date}'", {}, 'prices'],
  ["from '/orders/{date}.csv' join prices using (id)", {}, 'prices'],
  ["from '/prices.csv'", {}, ''],
  ["from app.sessions where day = '{date}'", {}, 'day of app.sessions'],
  ["from '/latest/*.csv' where day = '{date}'", {}, 'day of /latest'],
  ["from '/latest/*.csv'", {}, 'snapshot of /latest'],
  ["select sum(n) from daily where day <= '{date}'", {}, ''],
  ["select sum(n) from daily where day::date <= date '{date}' - 1", {}, ''],
  ["from daily join prices using (id) where daily.day <= '{date}'", {}, 'prices'],
  ["from regional where region = 'EU' and due < '{date}'", {}, 'snapshot of regional'],
  ["from orders o join prices using (id) where o.d >= '{date}' and o.d < '{date+1d}'", {}, 'prices'],
])('%s with %j reads the present state of: %s', async (sql, more, expected) => {
  expect(await describeReads(sql, more)).toBe(expected);
});

test.each<[string, boolean]>([
  ["from orders where status = 'held' and d >= '{date}'", false],
  ["from orders where d <> '{date}'", false],
  ["from orders where d between '2020-01-01' and '{date}'", false],
  ["from orders where d < '{date}' and '{date-1d}' > d", false],
  ["from orders where made <= '{date}' and due > '{date}'", false],
  ["from orders where d = '{date}' or status = 'held'", false],
  ["select count(*), count(*) filter (d = '{date}') from orders", false],
  ["from orders where d = '{date}' union all from orders", false],
  ["from orders a left join orders b on b.d = '{date}'", false],
  ["with t as (from orders where d = '{date}') from orders, t", false],
  ["from orders where d between '{date-6d}' and '{date}'", true],
  ["from orders where '{date}' <= d and n > 0 and d < date '{date}' + interval 1 day", true],
  ["from orders where d in ('{date}', '{date-7d}') or seen like '{date}%'", true],
  ["from orders where d = '{date}' union all from orders where d = '{date-1d}'", true],
  ["with t as (from orders where d::date = '{date}') select count(*) from (from t)", true],
  ["select (select count(*) from orders where d = '{date}')", true],
])('%s reads by day: %s', async (query, isByDay) => {
  expect(await describeReads(query, {})).toBe(isByDay ? '' : 'snapshot of orders');
  const expected = isByDay ? 'day of shop' : 'snapshot of shop';
  expect(await describeReads('from input', shop({ query }))).toBe(expected);
  expect(await describeReads(query.replaceAll('orders', 'input'), shop({ table: 'orders' }))).toBe(expected);
});
