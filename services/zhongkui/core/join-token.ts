import { CERTIFICATE_LIFE_MS } from './authority-rotation.ts';
import { isDnsLabel } from './host-names.ts';

/**
 * A *join token* lets one new host join the cluster, once. Its text is:
 *
 *     feitian-join.<cluster>.<id>.<secret>.<root>[.<root>]
 *
 * `id` is public and identifies the token. `secret` is the seed of an Ed25519 key pair. The host signs with it and never sends it, and the authority
 * stores only the public key, so neither the network traffic nor the authority's files reveal it. Each `root` is the SHA-256 of a root certificate
 * that may sign while the token is valid. The new host accepts an answer if one of these roots has signed it, so it need not trust the network.
 */
export interface JoinToken {
  readonly cluster: string;
  readonly id: string;
  readonly secret: string;
  readonly roots: readonly string[];
}

const PREFIX = 'feitian-join';
const ID = /^[0-9a-z]{16}$/;
/** 32 bytes in base64url without padding. The last character holds only four bits, so it is restricted to give each value a single encoding. */
const BYTES_32 = /^[A-Za-z0-9_-]{42}[AEIMQUYcgkosw048]$/;
export const JOIN_TOKEN_LENGTH_MAX = 256;

export const JOIN_TTL_MS_DEFAULT = 3_600_000;
/** A root that is announced after a token was made starts to sign only a certificate's lifetime later. Until then the token's roots suffice. */
export const JOIN_TTL_MS_MAX = CERTIFICATE_LIFE_MS;

export function formatJoinToken({ cluster, id, secret, roots }: JoinToken): string {
  return [PREFIX, cluster, id, secret, ...roots].join('.');
}

export function parseJoinToken(text: string): JoinToken | undefined {
  if (text.length > JOIN_TOKEN_LENGTH_MAX) return undefined;
  const [prefix, cluster = '', id = '', secret = '', ...roots] = text.split('.');
  const wellFormed = prefix === PREFIX && isDnsLabel(cluster) && ID.test(id) && BYTES_32.test(secret);
  const hasValidRoots = (roots.length === 1 || roots.length === 2) && roots.every((root) => BYTES_32.test(root));
  return wellFormed && hasValidRoots ? { cluster, id, secret, roots } : undefined;
}

export function isJoinTokenId(text: string): boolean {
  return ID.test(text);
}
