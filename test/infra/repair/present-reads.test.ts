import { expect, test } from 'vitest';
import { findPresentReads } from '../../../infra/repair/present-reads.ts';
import { dailyJob, openJobAt } from './linked-job.ts';

const jobAt = await openJobAt();
const shop = (source: object) => ({ input: { connection: 'shop', ...source } });

test.each<[string, object, string]>([
  ['from input', shop({ table: 'stock' }), 'snapshot of shop'],
  ['from input', shop({ query: "select '{date}' as d, n from stock where n > 0" }), 'snapshot of shop'],
  ['from input', shop({ query: "select * from `orders` where d = '{date}'" }), ''],
  ['from input', shop({ table: 'orders_{date:yyyyMMdd}' }), ''],
  ["from input where d = '{date}'", shop({ table: 'orders' }), ''],
  ["select '{date}' as d, * from stock", { output: { table: 'o', append: true } }, 'snapshot of stock'],
  ["select '{date}' as d, * from stock", { output: { table: 'o', key: ['d'] } }, 'snapshot of stock'],
  ["select '{date}' as d, * from stock", { output: { table: 'o' } }, ''],
  ['from input', { ...shop({ table: 'stock', since: 'at' }), output: { table: 'o', key: ['id'] } }, ''],
  ["from orders where strftime(seen, '%Y-%m-%d') = '{date}'", {}, ''],
  ["from orders o join prices using (id) where o.d = '{date}'", {}, 'prices'],
  ["from '/orders/{date}.csv' join prices using (id)", {}, 'prices'],
  ["from '/prices.csv'", {}, ''],
])('%s with %j reads the present state of: %s', async (sql, more, expected) => {
  const document = dailyJob(sql, { output: { table: 'o', partition: { day: '{date}' } }, ...more });
  const reads = await findPresentReads(document, await jobAt(document, '2026-01-01'), await jobAt(document, '2027-02-02'));
  expect(reads.map(({ name, isSnapshot }) => (isSnapshot ? `snapshot of ${name}` : name)).join()).toBe(expected);
});
