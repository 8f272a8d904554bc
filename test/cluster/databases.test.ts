import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe } from 'vitest';
import { deleteClusterData } from '../../infra/cluster/launch.ts';
import { openCluster, type TestCluster } from '../helpers/cluster.ts';
import { databaseUpgradesSuite } from './database-upgrades.suite.ts';
import { databasesPageSuite } from './databases-page.suite.ts';
import { singleDatabaseSuite } from './single-database.suite.ts';

describe('databases', () => {
  let test: TestCluster;
  let place: string;
  beforeAll(async () => {
    place = await mkdtemp(join(tmpdir(), 'feitian-test-databases-'));
    const env = { AWS_SHARED_CREDENTIALS_FILE: join(place, 'credentials') };
    test = await openCluster({ dir: join(place, '.feitian'), nodes: 4, racks: 3, cpuPerNode: 2, env });
  });
  afterAll(async () => {
    await test?.stop();
    await deleteClusterData(join(place, '.feitian'));
    await rm(place, { recursive: true, force: true });
  });

  const cluster = (): TestCluster => test;
  singleDatabaseSuite(cluster);
  databasesPageSuite(cluster);
  databaseUpgradesSuite(cluster);
});
