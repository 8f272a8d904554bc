import { readFile } from 'node:fs/promises';
import { failureOf, resultOf, type TestCluster } from '../helpers/cluster.ts';

export const MONTH = '2026-03';

/** Runs a job with a retry and a backup attempt, and a daily job with a failed, a missing and a stale day. */
export async function runShop({ pangu, submit }: Pick<TestCluster, 'pangu' | 'submit'>): Promise<void> {
  const put = (path: string, text: string) => pangu.writeFile(path, text, { parents: true });
  const clean = {
    run: { sql: "from '/shop/{date}/*.csv'" },
    checks: { notNull: ['city'] },
    output: { table: 'orders', partition: { day: '{date}' } },
  };
  for (const day of [1, 2, 3, 4, 6, 7, 8]) {
    const date = `${MONTH}-0${day}`;
    await put(`/shop/${date}/web.csv`, `city,amount\nLyon,${day}0\n${day === 7 ? '' : 'Ulm'},5\n`);
    await (day === 7 ? failureOf : resultOf)(await submit({ name: 'orders', date, tasks: { clean } }, `orders-${date}`));
  }
  await put(`/shop/${MONTH}-03/web.csv`, 'city,amount\nLyon,31\n');

  await put('/shop/cities.csv', 'city,country\nHangzhou,China\nLyon,France\nUlm,Germany\n');
  const files = { 'shop.py': await readFile(new URL('shop.py', import.meta.url), 'utf8') };
  const tasks = {
    pull: { run: { command: ['python3', 'shop.py'], stdout: 'csv' }, instances: 6 },
    cities: { run: { sql: "from '/shop/cities.csv'" } },
    totals: {
      run: { sql: 'select country, city, sum(amount) as total from pull join cities using (city) group by all' },
      checks: { unique: ['city'] },
      output: { table: 'totals' },
    },
    report: { run: { sql: 'from totals order by total desc' }, output: '/reports/sales' },
  };
  await resultOf(await submit({ name: 'sales', files, tasks }, 'sales'));
}
