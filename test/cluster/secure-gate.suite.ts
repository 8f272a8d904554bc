import { describe } from 'vitest';
import type { SecureCluster } from '../helpers/secure-cluster.ts';

export const secureGateSuite = (_cluster: () => SecureCluster) => describe.todo('gate');
