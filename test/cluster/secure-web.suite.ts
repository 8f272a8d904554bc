import { describe } from 'vitest';
import type { SecureCluster } from '../helpers/secure-cluster.ts';

export const secureWebSuite = (_cluster: () => SecureCluster) => describe.todo('web');
