/** Creates, parses and formats the Ed25519 key pairs (RFC 8032) that identify users and services. No other key type is supported. */
import { createHash, createPrivateKey, createPublicKey, type KeyObject } from 'node:crypto';
import { ZhongkuiError } from '../contract.ts';
import { generatePrivateKey } from './generate-key.ts';

export interface PublicKey {
  readonly key: KeyObject;
  /** The 32 bytes of the key in base64url, like `x` in a JWK (RFC 8037). */
  readonly x: string;
  /** RFC 7638 thumbprint, base64url. It identifies the key in tokens, logs and revocations. */
  readonly fingerprint: string;
}

export interface KeyPair extends PublicKey {
  readonly privateKey: KeyObject;
}

/** Creates a key pair whose fingerprint does not start with a dash, which commands would take for an option. One key in 64 is discarded. */
export function createKeyPair(): KeyPair {
  for (;;) {
    const made = keyPairOf(generatePrivateKey('ed25519'));
    if (!made.fingerprint.startsWith('-')) return made;
  }
}

/** Formats the key as PKCS#8 in PEM, which OpenSSL can read too. */
export function formatPrivateKey({ privateKey }: KeyPair): string {
  return privateKey.export({ type: 'pkcs8', format: 'pem' }).toString();
}

export function parsePrivateKey(pem: string): KeyPair {
  return keyPairOf(parseOrThrow('no private key in PEM', () => createPrivateKey(pem)));
}

export function formatPublicKey({ key }: PublicKey): string {
  return key.export({ type: 'spki', format: 'pem' }).toString();
}

export function parsePublicKey(pem: string): PublicKey {
  return publicKeyOf(parseOrThrow('no public key in PEM', () => createPublicKey(pem)));
}

export function publicKeyFromX(x: string): PublicKey {
  const bytes = Buffer.from(x, 'base64url');
  if (bytes.length !== 32 || bytes.toString('base64url') !== x || !isReduced(bytes))
    throw new ZhongkuiError('KeyMalformed', 'the public key is not an Ed25519 key');
  return {
    key: parseOrThrow('no Ed25519 key', () => createPublicKey({ key: { kty: 'OKP', crv: 'Ed25519', x }, format: 'jwk' })),
    x,
    fingerprint: fingerprintOf(x),
  };
}

/** The SHA-256 of the key as a JWK, whose members are sorted by name, without white space (RFC 7638, section 3). */
export function fingerprintOf(x: string): string {
  return createHash('sha256').update(`{"crv":"Ed25519","kty":"OKP","x":"${x}"}`).digest('base64url');
}

const keyPairOf = (privateKey: KeyObject): KeyPair => ({ ...publicKeyOf(createPublicKey(privateKey)), privateKey });

function publicKeyOf(key: KeyObject): PublicKey {
  if (key.asymmetricKeyType !== 'ed25519')
    throw new ZhongkuiError('KeyMalformed', `the key is of type ${key.asymmetricKeyType}, not Ed25519`);
  return publicKeyFromX(key.export({ format: 'jwk' }).x!);
}

/** Whether the key is below 2^255 - 19, as RFC 8032 requires. Otherwise one key could have two fingerprints, and revoking one would not revoke the other. */
function isReduced(bytes: Buffer): boolean {
  const top = (bytes[31]! & 0x7f) === 0x7f && bytes.subarray(1, 31).every((byte) => byte === 0xff);
  return !(top && bytes[0]! >= 0xed);
}

/** Runs `read` and replaces its error. OpenSSL's message is dropped, because it may contain parts of the key. */
function parseOrThrow<T>(problem: string, read: () => T): T {
  try {
    return read();
  } catch {
    throw new ZhongkuiError('KeyMalformed', problem);
  }
}
