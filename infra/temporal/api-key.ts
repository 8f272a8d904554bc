/** The API key of a Zhongkui identity: its token, and a signature that proves for an hour that the client has the token's key. */
import { createHash } from 'node:crypto';
import { HOUR_MS } from '../../services/base/units.ts';
import type { Challenge, Credentials, Identity } from '../../services/kuafu/guard-contract.ts';

export const API_KEY_TTL_MS = HOUR_MS;

const sha256 = (text: string): Buffer => createHash('sha256').update(text).digest();

/** No connection has this channel binding, so a server can't obtain an API key by sending this challenge. */
const challengeOf = (cluster: string, expiresAtMs: number): Challenge => ({
  cluster,
  nonce: sha256(`${expiresAtMs}`),
  binding: sha256('feitian gate 1'),
});

export function apiKeyOf(identity: Pick<Identity, 'present'>, cluster: string): string {
  const expiresAtMs = Date.now() + API_KEY_TTL_MS;
  const { token, proof } = identity.present(challengeOf(cluster, expiresAtMs));
  return `identity:${expiresAtMs}:${Buffer.from(proof).toString('base64url')}:${token}`;
}

export interface IdentityProof {
  credentials: Credentials;
  challenge: Challenge;
  expiresAtMs: number;
}

export function parseIdentityProof(apiKey: string, cluster: string): IdentityProof | undefined {
  const [, expires, proof, token] = /^identity:(\d{1,15}):([\w-]+):(.+)$/.exec(apiKey) ?? [];
  if (token === undefined) return undefined;
  const expiresAtMs = Number(expires);
  return { credentials: { token, proof: Buffer.from(proof!, 'base64url') }, challenge: challengeOf(cluster, expiresAtMs), expiresAtMs };
}
