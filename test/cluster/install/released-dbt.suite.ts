import { describe, expect, it } from 'vitest';
import { dbtJob } from '../../fixtures/released/cluster/dbt-contents.ts';
import { idOf } from '../../fixtures/released/cluster/job-contents.ts';
import type { TestCluster } from '../../helpers/cluster.ts';
import { lacks } from '../../helpers/requirements.ts';
import { dbtJobs, dbtPackages, succeeded } from '../dbt/dbt-jobs.ts';
import { asText } from './released-jobs.suite.ts';

const QUERIES = {
  seed: 'from store.regions',
  table: 'from store.RegionTotals',
  view: 'from store.large_orders',
  viewWithDouble: 'select Id, round(100 * fee)::int from store.fees',
  viewWithMacro: 'from store.doubled_totals',
  incremental: 'from store.appended',
  microbatch: 'select Id, Amount from store.batched',
  snapshot: 'select Id, Amount, dbt_valid_to is null from history.order_history',
  hook: 'from store.runs',
};

const AFTER_FIRST_RUN = {
  seed: 'Lyon:south Oslo:north',
  table: 'north:20 south:50',
  viewWithDouble: '1:10 2:20 3:40',
  viewWithMacro: 'north:40 south:100',
  incremental: '1:10 2:20 3:40',
  microbatch: '1:10 2:20 3:40',
  snapshot: '1:10:true 2:20:true 3:40:true',
  hook: '100:3',
};

const AFTER_SECOND_RUN = {
  ...AFTER_FIRST_RUN,
  table: 'north:101 south:50',
  view: '2:21 3:40 4:80',
  viewWithDouble: '1:10 2:21 3:40 4:80',
  viewWithMacro: 'north:202 south:100',
  incremental: '1:10 2:20 3:40 4:80',
  snapshot: '1:10:true 2:20:false 2:21:true 3:40:true 4:80:true',
  hook: '100:3 101:4',
};

/** A model that was built again from nothing would lose the first order. */
const CHANGES = [
  'delete from raw.Orders where Id = 1',
  "update raw.Orders set Amount = 41, UpdatedAt = timestamp '2024-07-01' where Id = 3",
  "insert into raw.Orders values (5, 'Oslo', 160, now()::timestamp)",
];

const AFTER_THIRD_RUN = {
  ...AFTER_SECOND_RUN,
  table: 'north:261 south:41',
  view: '2:21 3:41 4:80 5:160',
  viewWithDouble: '2:21 3:41 4:80 5:160',
  viewWithMacro: 'north:522 south:82',
  incremental: '1:10 2:20 3:40 4:80 5:160',
  microbatch: '1:10 2:20 3:40 5:160',
  snapshot: '1:10:true 2:20:false 2:21:true 3:40:false 3:41:true 4:80:true 5:160:true',
  hook: '100:3 101:4 102:5',
};

export const releasedDbtSuite = (released: () => { cluster: TestCluster }) =>
  describe.skipIf(lacks('python3'))('the dbt project of the released version', () => {
    const jobs = dbtJobs(() => released().cluster);

    async function contents(): Promise<Record<string, string>> {
      const found: Record<string, string> = {};
      for (const [name, query] of Object.entries(QUERIES)) found[name] = asText(await jobs.sql(`${query} order by all`));
      return found;
    }

    it('has its tables and views', async () => {
      expect(await contents()).toEqual(AFTER_SECOND_RUN);
    });

    it('goes on from its rows, its sequence and its macro, and an undo takes that back', { timeout: 900_000 }, async () => {
      const job = dbtJob(await dbtPackages());
      for (const change of CHANGES) await jobs.sql(change);
      const run = await succeeded(await jobs.start(job.tasks, job));
      expect(await contents()).toEqual(AFTER_THIRD_RUN);
      expect(await jobs.kindsIn('store')).toMatchObject({ 'store.large_orders': 'view', 'store.fees': 'view' });
      // The released version has stored this view with a decimal, which rounds a half up.
      expect(asText(await jobs.sql('from store.halves order by all'))).toEqual('2:10 3:20 4:40 5:80');

      await jobs.undo(run);
      expect(await contents()).toEqual({ ...AFTER_SECOND_RUN, view: AFTER_THIRD_RUN.view });
    });

    it('can undo the last run of the released version', async () => {
      await jobs.undo(released().cluster.temporal.workflow.getHandle(idOf(dbtJob(''), 2)));
      expect(await contents()).toMatchObject(AFTER_FIRST_RUN);
    });
  });
