import { afterAll, beforeAll } from 'vitest';
import { openCluster, type TestCluster } from '../../helpers/cluster.ts';
import { skippingSuite } from './skipping.suite.ts';

let test: TestCluster;
beforeAll(async () => {
  test = await openCluster({ nodes: 3, cpuPerNode: 1 });
});
afterAll(() => test?.stop());

skippingSuite(() => test);
