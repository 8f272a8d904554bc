import type { TestCluster } from '../helpers/cluster.ts';
import { query, shortJobs } from '../helpers/short-jobs.ts';

/** Publishes a shop's tables, and then changes the input of some. */
export async function runModels(cluster: TestCluster): Promise<void> {
  const { run, put } = shortJobs(() => cluster);
  const model = (table: string, description: string, sql: string) => ({ [table]: query(sql, { description, output: { table } }) });
  await put('/shop/refunds.csv', 'id\n7\n');
  const purchases = 'select range as id, range % 900 as customer, 1 + range % 70 as amount from range(48210)';
  await run(
    {
      ...model('purchases', 'One row for each purchase, with its customer', purchases),
      ...model(
        'customers',
        'Each customer with the sum of their purchases',
        'select customer, sum(amount) as amount from purchases group by all',
      ),
    },
    { name: 'shop' },
  );
  await run(
    {
      ...model('refunds', 'The purchases that were paid back', "from purchases join '/shop/refunds.csv' using (id)"),
      ...model(
        'revenue',
        'The sum of all purchases, without refunds',
        'select sum(amount) as amount from purchases anti join refunds using (id)',
      ),
    },
    { name: 'finance' },
  );
  await put('/shop/refunds.csv', 'id\n7\n8\n');
}
