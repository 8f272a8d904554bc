import { afterAll, beforeAll } from 'vitest';
import { repairModelSuite } from '../cluster/repair-model.suite.ts';
import { openCluster, type TestCluster } from '../helpers/cluster.ts';

let test: TestCluster;
beforeAll(async () => {
  test = await openCluster({ nodes: 3, cpuPerNode: 1 });
});
afterAll(() => test?.stop());

repairModelSuite(() => test);
