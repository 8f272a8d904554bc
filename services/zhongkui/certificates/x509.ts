/**
 * Sets up the X.509 library with Node's cryptography, and has helpers for the code that uses it. The library's dependency injection needs
 * `reflect-metadata` to be loaded first.
 *
 * All keys are P-256 with SHA-256. Every implementation of TLS 1.3 must support this signature (RFC 8446, section 9.1), so the certificates also work
 * with other programs, such as Temporal and browsers. In Node 20's Web Crypto, which the library uses, Ed25519 is still experimental.
 */
import 'reflect-metadata';
import { createPrivateKey, webcrypto } from 'node:crypto';
import * as x509 from '@peculiar/x509';
import { spkiOf } from './encodings.ts';

x509.cryptoProvider.set(webcrypto as never);

export { x509 };

export const ALGORITHM = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' };

/** Converts a key to the form that the library needs. */
export async function cryptoKeysOf(privateKeyPem: string): Promise<CryptoKeyPair> {
  const key = createPrivateKey(privateKeyPem);
  const { subtle } = webcrypto;
  const [privateKey, publicKey] = await Promise.all([
    subtle.importKey('pkcs8', key.export({ type: 'pkcs8', format: 'der' }), ALGORITHM, false, ['sign']),
    subtle.importKey('spki', spkiOf(key), ALGORITHM, true, ['verify']),
  ]);
  return { privateKey, publicKey } as unknown as CryptoKeyPair;
}
type CryptoKeyPair = x509.X509CertificateCreateSelfSignedParams['keys'];
