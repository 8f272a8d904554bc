import { afterAll, beforeAll, describe } from 'vitest';
import { openCluster, type TestCluster } from '../../helpers/cluster.ts';
import { clearTestDirectories, newTestDirectory } from '../../helpers/cluster-directories.ts';
import { monitoringSuite } from './monitoring.suite.ts';
import { tlsSuite } from './tls.suite.ts';

describe('a cluster with TLS and monitoring', () => {
  let test: TestCluster;
  beforeAll(async () => {
    test = await openCluster({ dir: await newTestDirectory(), nodes: 3, nuwaServers: 3, monitoring: true, tls: true, together: false });
  });
  afterAll(async () => {
    await test?.stop();
    await clearTestDirectories();
  });

  const cluster = (): TestCluster => test;
  tlsSuite(cluster);
  monitoringSuite(cluster);
});
