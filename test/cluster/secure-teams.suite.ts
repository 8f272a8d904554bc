import { describe } from 'vitest';
import type { SecureCluster } from '../helpers/secure-cluster.ts';

export const secureTeamsSuite = (_cluster: () => SecureCluster) => describe.todo('teams');
