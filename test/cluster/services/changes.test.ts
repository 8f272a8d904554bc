import { afterAll, beforeAll, describe } from 'vitest';
import { openCluster, type TestCluster } from '../../helpers/cluster.ts';
import { expandShrinkSuite } from './expand-shrink.suite.ts';
import { rolloutSuite } from './rollout.suite.ts';

/** Services and nodes change while the cluster works and loses processes. */
describe('changes under load', () => {
  let test: TestCluster;
  beforeAll(async () => {
    test = await openCluster({ nodes: 4, cpuPerNode: 1, together: false });
  });
  afterAll(() => test?.stop());

  const cluster = (): TestCluster => test;
  rolloutSuite(cluster);
  expandShrinkSuite(cluster);
});
