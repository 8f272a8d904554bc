import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll } from 'vitest';
import { deleteClusterData } from '../../../infra/cluster/launch.ts';
import { openCluster, type TestCluster } from '../../helpers/cluster.ts';

/** Gives the current test file a cluster of four nodes in three racks. Its AWS credentials file lies beside the cluster's directory. */
export function useClusterForDatabases(): () => TestCluster {
  let cluster: TestCluster;
  let directory: string;
  beforeAll(async () => {
    directory = await mkdtemp(join(tmpdir(), 'feitian-test-databases-'));
    const env = { AWS_SHARED_CREDENTIALS_FILE: join(directory, 'credentials') };
    cluster = await openCluster({ dir: join(directory, '.feitian'), nodes: 4, racks: 3, cpuPerNode: 2, env });
  });
  afterAll(async () => {
    await cluster?.stop();
    await deleteClusterData(join(directory, '.feitian'));
    await rm(directory, { recursive: true, force: true });
  });
  return () => cluster;
}
