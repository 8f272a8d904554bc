import { afterAll, beforeAll } from 'vitest';
import { openCluster, type TestCluster } from '../../helpers/cluster.ts';
import { cursorsSuite } from './cursors.suite.ts';
import { exportsSuite } from './exports.suite.ts';
import { mirrorMysqlSuite } from './mirror-mysql.suite.ts';
import { pipelinesSuite } from './pipelines.suite.ts';
import { sourcesSuite } from './sources.suite.ts';

let test: TestCluster;
beforeAll(async () => {
  test = await openCluster({ nodes: 1, cpuPerNode: 4, memoryMiBPerNode: 4096 });
});
afterAll(() => test?.stop());

cursorsSuite(() => test);
exportsSuite(() => test);
sourcesSuite(() => test);
pipelinesSuite(() => test);
mirrorMysqlSuite(() => test);
