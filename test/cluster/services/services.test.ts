import { afterAll, beforeAll, describe } from 'vitest';
import { openCluster, type TestCluster } from '../../helpers/cluster.ts';
import { appsSuite } from './apps.suite.ts';
import { routerSuite } from './router.suite.ts';
import { serviceInstancesSuite } from './service-instances.suite.ts';
import { serviceVolumesSuite } from './service-volumes.suite.ts';
import { servicesOutliveTuboSuite } from './services-outlive-tubo.suite.ts';

/** Nodes are lost here, and come back. Each suite removes its services. */
describe('services of people', () => {
  let test: TestCluster;
  beforeAll(async () => {
    test = await openCluster({ nodes: 3, racks: 3, cpuPerNode: 2 });
  });
  afterAll(() => test?.stop());

  const cluster = (): TestCluster => test;
  routerSuite(cluster);
  serviceInstancesSuite(cluster);
  serviceVolumesSuite(cluster);
  appsSuite(cluster);
  servicesOutliveTuboSuite(cluster);
});
