/**
 * The key from which the secrets of all access keys are derived. It is a value in Nuwa, so each backup contains it. ZooKeeper clients see nothing
 * below `/zhongkui`, and a Feitian process may read it only if its role has the right (`rights` in its `role.ts`).
 */
import { ensureSharedKey } from '../nuwa/client.ts';
import type { NuwaClient } from '../nuwa/contract.ts';

export const CLUSTER_KEY_PATH = '/zhongkui/s3-key';

export const ensureClusterKey = (nuwa: Pick<NuwaClient, 'get' | 'create'>): Promise<Buffer> => ensureSharedKey(nuwa, CLUSTER_KEY_PATH);
