import { describe } from 'vitest';
import type { SecureCluster } from '../helpers/secure-cluster.ts';

export const secureSandboxSuite = (_cluster: () => SecureCluster) => describe.todo('sandbox');
