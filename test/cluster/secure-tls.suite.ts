import { describe } from 'vitest';
import type { SecureCluster } from '../helpers/secure-cluster.ts';

export const secureTlsSuite = (_cluster: () => SecureCluster) => describe.todo('tls');
