import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll } from 'vitest';
import { deleteClusterData } from '../../../infra/cluster/launch.ts';
import { openCluster, type TestCluster } from '../../helpers/cluster.ts';
import { addDebian } from './debian.ts';

/** Gives the current suite a cluster of three racks with the image `debian`. */
export function useClusterWithImage(): () => TestCluster {
  let cluster: TestCluster;
  let directory: string;
  beforeAll(async () => {
    directory = await mkdtemp(join(tmpdir(), 'feitian-test-ecs-'));
    cluster = await openCluster({ dir: join(directory, '.feitian'), nodes: 3, racks: 3, cpuPerNode: 4, memoryMiBPerNode: 8_192 });
    await addDebian(cluster);
  }, 1_200_000);
  afterAll(async () => {
    await cluster?.stop();
    await deleteClusterData(join(directory, '.feitian'));
    await rm(directory, { recursive: true, force: true });
  });
  return () => cluster;
}
