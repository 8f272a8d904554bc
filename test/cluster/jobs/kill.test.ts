import { afterAll, beforeAll, describe } from 'vitest';
import { openCluster, type TestCluster } from '../../helpers/cluster.ts';
import { fuxiMasterKillsSuite } from './fuxi-master-kills.suite.ts';
import { killedInMidJobSuite } from './killed-in-mid-job.suite.ts';
import { killedTablesSuite } from './killed-tables.suite.ts';
import { teamsSuite } from './teams.suite.ts';

const NODES = 4;
const CPU_PER_NODE = 2;

describe('jobs go on', () => {
  let test: TestCluster;
  beforeAll(async () => {
    test = await openCluster({ nodes: NODES, cpuPerNode: CPU_PER_NODE, nuwaServers: 3, together: false });
  });
  afterAll(() => test?.stop());

  const cluster = (): TestCluster => test;
  killedTablesSuite(cluster);
  killedInMidJobSuite(cluster);
  fuxiMasterKillsSuite(cluster);
  teamsSuite(cluster, NODES * CPU_PER_NODE);
});
