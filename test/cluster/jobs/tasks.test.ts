import { afterAll, beforeAll, describe } from 'vitest';
import { openCluster, type TestCluster } from '../../helpers/cluster.ts';
import { jobInitSuite } from './job-init.suite.ts';
import { lineageSuite } from './lineage.suite.ts';
import { salesSuite } from './sales.suite.ts';
import { taskControlSuite } from './task-control.suite.ts';
import { taskTablesSuite } from './task-tables.suite.ts';
import { textSuite } from './text.suite.ts';
import { workbooksSuite } from './workbooks.suite.ts';

/** Jobs in the short form. */
describe('tasks on tables', () => {
  let test: TestCluster;
  beforeAll(async () => {
    test = await openCluster({ nodes: 2, cpuPerNode: 4, memoryMiBPerNode: 4096, gpus: 4 });
  });
  afterAll(() => test?.stop());

  const cluster = (): TestCluster => test;
  taskTablesSuite(cluster);
  taskControlSuite(cluster);
  lineageSuite(cluster);
  salesSuite(cluster);
  jobInitSuite(cluster);
  workbooksSuite(cluster);
  textSuite(cluster);
});
