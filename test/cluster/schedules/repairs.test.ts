import { afterAll, beforeAll } from 'vitest';
import { openCluster, type TestCluster } from '../../helpers/cluster.ts';
import { backfillsSuite } from './backfills.suite.ts';
import { nightlyModelSuite } from './nightly-model.suite.ts';
import { repairModelSuite } from './repair-model.suite.ts';
import { skippingSuite } from './skipping.suite.ts';

let test: TestCluster;
beforeAll(async () => {
  test = await openCluster({ nodes: 3, cpuPerNode: 1 });
});
afterAll(() => test?.stop());

repairModelSuite(() => test);
nightlyModelSuite(() => test);
backfillsSuite(() => test);
skippingSuite(() => test);
