import { createPrivateKey, generateKeyPairSync, type KeyObject } from 'node:crypto';

const publicKeyEncoding = { type: 'spki', format: 'der' } as const;
const privateKeyEncoding = { type: 'pkcs8', format: 'der' } as const;

/**
 * Generates a private key, by way of DER. A KeyObject that comes straight from `generateKeyPairSync` shares a mutex with Node's internal key
 * generation job, and Node 20 deadlocks if the garbage collector destroys that job while an export of the key holds the mutex.
 */
export function generatePrivateKey(type: 'ed25519' | 'P-256'): KeyObject {
  const { privateKey } =
    type === 'ed25519'
      ? generateKeyPairSync(type, { publicKeyEncoding, privateKeyEncoding })
      : generateKeyPairSync('ec', { namedCurve: type, publicKeyEncoding, privateKeyEncoding });
  return createPrivateKey({ key: privateKey, ...privateKeyEncoding });
}
