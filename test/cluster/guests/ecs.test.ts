import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe } from 'vitest';
import { deleteClusterData } from '../../../infra/cluster/launch.ts';
import { probeNode } from '../../../services/ecs/probe-node.ts';
import { openCluster, type TestCluster } from '../../helpers/cluster.ts';
import { lacks } from '../../helpers/requirements.ts';
import { addDebian } from '../../services/ecs/debian.ts';
import { ecsBridgeSuite } from './ecs-bridge.suite.ts';
import { ecsContainersSuite } from './ecs-containers.suite.ts';
import { ecsFaultsSuite } from './ecs-faults.suite.ts';
import { ecsVmSuite } from './ecs-vm.suite.ts';

const node = (await probeNode()).lacks;
const noContainers = lacks('system containers (systemd-nspawn, as root)', !node.container);
/** Without KVM, the tests of a VM take ten minutes. `FEITIAN_TEST_EMULATION=1` runs them all the same. */
const noVm = process.env.FEITIAN_TEST_EMULATION ? lacks('QEMU', !node.emulation) : lacks('KVM', !node.kvm);

describe.skipIf((noContainers && noVm) || lacks('mmdebstrap'))('VMs and containers', { timeout: 900_000 }, () => {
  let test: TestCluster;
  let directory: string;
  beforeAll(async () => {
    directory = await mkdtemp(join(tmpdir(), 'feitian-test-ecs-'));
    test = await openCluster({ dir: join(directory, '.feitian'), nodes: 3, racks: 3, cpuPerNode: 4, memoryMiBPerNode: 8_192 });
    await addDebian(test);
  }, 1_200_000);
  afterAll(async () => {
    await test?.stop();
    await deleteClusterData(join(directory, '.feitian'));
    await rm(directory, { recursive: true, force: true });
  });

  const cluster = (): TestCluster => test;
  if (!noContainers) ecsContainersSuite(cluster);
  if (!noContainers) ecsFaultsSuite(cluster);
  if (!noContainers) ecsBridgeSuite(cluster);
  if (!noVm) ecsVmSuite(cluster);
});
