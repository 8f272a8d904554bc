import { afterAll, beforeAll, describe } from 'vitest';
import { openCluster, type TestCluster } from '../../helpers/cluster.ts';
import { auditSuite } from './audit.suite.ts';
import { metricsSuite } from './metrics.suite.ts';
import { securitySuite } from './security.suite.ts';

/** What only a cluster shows whose roles have processes of their own: the metrics and the rights of each. */
describe('single roles', () => {
  let test: TestCluster;
  beforeAll(async () => {
    test = await openCluster({ nodes: 3, together: false });
  });
  afterAll(() => test?.stop());

  const cluster = (): TestCluster => test;
  metricsSuite(cluster);
  auditSuite(cluster);
  securitySuite(cluster);
});
