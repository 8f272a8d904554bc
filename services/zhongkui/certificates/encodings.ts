/** Helpers for keys, names and certificates that need only Node, so that most processes need not spend 0.1 s on loading the library in x509.ts. */
import { createHash, createPublicKey, type KeyObject } from 'node:crypto';
import { isIP, SocketAddress } from 'node:net';
import { generatePrivateKey } from '../keys/generate-key.ts';

export function newPrivateKeyPem(): string {
  return generatePrivateKey('P-256').export({ type: 'pkcs8', format: 'pem' }).toString();
}

export function spkiOf(key: KeyObject): Buffer {
  return (key.type === 'private' ? createPublicKey(key as never) : key).export({ type: 'spki', format: 'der' });
}

export function isP256(key: KeyObject): boolean {
  return key.asymmetricKeyType === 'ec' && key.asymmetricKeyDetails?.namedCurve === 'prime256v1';
}

/** SHA-256 in base64url. Identifies keys and certificates. */
export function fingerprintOf(der: Uint8Array): string {
  return createHash('sha256').update(der).digest('base64url');
}

/** The canonical form of an IP address; undefined if the text is not an address. */
export function canonicalAddress(text: string): string | undefined {
  const version = isIP(text);
  if (version === 0 || text.includes('%')) return undefined;
  return new SocketAddress({ address: text, family: version === 6 ? 'ipv6' : 'ipv4' }).address;
}

export function certificatesIn(pem: string): string[] {
  return [...pem.matchAll(/-----BEGIN CERTIFICATE-----[^-]*-----END CERTIFICATE-----/g)].map(([block]) => `${block}\n`);
}
