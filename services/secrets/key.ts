import { ensureSharedKey } from '../nuwa/client.ts';
import type { NuwaClient } from '../nuwa/contract.ts';

/** Path in Nuwa of the key that encrypts all secrets, as base64url. So a dump of Postgres reveals no secret, and a backup has the key. */
export const SECRET_KEY_PATH = '/dayu/secret-key';

/** Returns the cluster's key for secrets, creating it on first use. */
export const ensureSecretKey = (nuwa: Pick<NuwaClient, 'get' | 'create'>): Promise<Buffer> => ensureSharedKey(nuwa, SECRET_KEY_PATH);
