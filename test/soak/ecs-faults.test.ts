import { describe } from 'vitest';
import { probeNode } from '../../services/ecs/probe-node.ts';
import { lacks } from '../helpers/requirements.ts';
import { useClusterWithImage } from '../services/ecs/cluster-with-image.ts';
import { ecsBridgeSuite } from './ecs-bridge.suite.ts';
import { ecsFaultsSuite } from './ecs-faults.suite.ts';

const noContainers = lacks('system containers (systemd-nspawn, as root)', !(await probeNode()).lacks.container);

describe.skipIf(noContainers || lacks('mmdebstrap'))('containers under faults', { timeout: 900_000 }, () => {
  const cluster = useClusterWithImage();
  ecsFaultsSuite(cluster);
  ecsBridgeSuite(cluster);
});
