import { describe } from 'vitest';
import { probeNode } from '../../services/ecs/probe-node.ts';
import { lacks } from '../helpers/requirements.ts';
import { useClusterWithImage } from '../services/ecs/cluster-with-image.ts';
import { ecsContainersSuite } from './ecs-containers.suite.ts';
import { ecsVmSuite } from './ecs-vm.suite.ts';

const node = (await probeNode()).lacks;
const noContainers = lacks('system containers (systemd-nspawn, as root)', !node.container);
/** Without KVM, the tests of a VM take ten minutes. `FEITIAN_TEST_EMULATION=1` runs them all the same. */
const noVm = process.env.FEITIAN_TEST_EMULATION ? lacks('QEMU', !node.emulation) : lacks('KVM', !node.kvm);

describe.skipIf((noContainers && noVm) || lacks('mmdebstrap'))('VMs and containers', { timeout: 900_000 }, () => {
  const cluster = useClusterWithImage();
  if (!noContainers) ecsContainersSuite(cluster);
  if (!noVm) ecsVmSuite(cluster);
});
