import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe } from 'vitest';
import { openCluster, type TestCluster } from '../../helpers/cluster.ts';
import { endedJobsSuite } from './ended-jobs.suite.ts';
import { failuresSuite } from './failures.suite.ts';
import { largeQueriesSuite } from './large-queries.suite.ts';
import { objectsSuite } from './objects.suite.ts';
import { otsWorkSuite } from './ots-work.suite.ts';
import { pagesSuite } from './pages.suite.ts';
import { screensSuite } from './screens.suite.ts';
import { sharedFilesSuite } from './shared-files.suite.ts';
import { sqlSuite } from './sql.suite.ts';
import { tablesSuite } from './tables.suite.ts';
import { wordCountSuite } from './word-count.suite.ts';

/** What one cluster can be asked one after another: nothing here kills a process or counts all that a cluster has done. */
describe('jobs of people', () => {
  let test: TestCluster;
  let shared: string;
  beforeAll(async () => {
    shared = await mkdtemp(join(tmpdir(), 'feitian-test-shared-'));
    test = await openCluster({ nodes: 3, sharedDirectories: [shared] });
  });
  afterAll(async () => {
    await test?.stop();
    await rm(shared, { recursive: true, force: true });
  });

  const cluster = (): TestCluster => test;
  wordCountSuite(cluster);
  failuresSuite(cluster);
  endedJobsSuite(cluster);
  screensSuite(cluster);
  pagesSuite(cluster);
  sharedFilesSuite(cluster);
  objectsSuite(cluster);
  otsWorkSuite(cluster);
  tablesSuite(cluster);
  sqlSuite(cluster);
  largeQueriesSuite(cluster);
});
