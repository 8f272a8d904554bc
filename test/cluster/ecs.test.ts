import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe } from 'vitest';
import { deleteClusterData } from '../../infra/cluster/launch.ts';
import { probeNode } from '../../services/ecs/probe-node.ts';
import { openCluster, type TestCluster } from '../helpers/cluster.ts';
import { skipWithout } from '../helpers/programs.ts';
import { addDebian } from '../services/ecs/debian.ts';
import { ecsBridgeSuite } from './ecs-bridge.suite.ts';
import { ecsContainersSuite } from './ecs-containers.suite.ts';
import { ecsFaultsSuite } from './ecs-faults.suite.ts';
import { ecsVmSuite } from './ecs-vm.suite.ts';

const { lacks } = await probeNode();
if (lacks.container) console.warn(`skipped: machines as containers, since ${lacks.container}`);
/** Without KVM, the tests of a vm take ten minutes. */
const noVm = process.env.FEITIAN_TEST_EMULATION
  ? lacks.emulation
  : lacks.kvm && `${lacks.kvm}; FEITIAN_TEST_EMULATION=1 runs them without KVM`;
if (noVm) console.warn(`skipped: virtual machines, since ${noVm}`);

describe.skipIf((lacks.container && noVm) || skipWithout('mmdebstrap', 'machines'))('machines', { timeout: 900_000 }, () => {
  let test: TestCluster;
  let place: string;
  beforeAll(async () => {
    place = await mkdtemp(join(tmpdir(), 'feitian-test-ecs-'));
    test = await openCluster({ dir: join(place, '.feitian'), nodes: 3, racks: 3, cpuPerNode: 4, memoryMiBPerNode: 8_192 });
    await addDebian(test);
  }, 1_200_000);
  afterAll(async () => {
    await test?.stop();
    await deleteClusterData(join(place, '.feitian'));
    await rm(place, { recursive: true, force: true });
  });

  const cluster = (): TestCluster => test;
  if (!lacks.container) ecsContainersSuite(cluster);
  if (!lacks.container) ecsFaultsSuite(cluster);
  if (!lacks.container) ecsBridgeSuite(cluster);
  if (!noVm) ecsVmSuite(cluster);
});
