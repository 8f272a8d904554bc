/**
 * Replaces a key by a new one with the same permissions and expiry. Both keys are valid from then on. Processes use the new key when the file changes, and
 * the old key is accepted until it is revoked or expires.
 *
 * For a token from the issuer, the issuer signs a new one, so its key is needed. A delegated token can't be issued again, because it would then survive a
 * revocation of its parent. Instead, the old key delegates it to the new one. The new token then depends on the old key, which must not be revoked.
 */
import { ZhongkuiError } from './contract.ts';
import { issue } from './issuer.ts';
import { type KeyDirectory, openIssuer } from './key-directory.ts';
import { readKeyFile, writeKeyFile } from './keys/identity-file.ts';
import { createKeyPair } from './keys/key-pair.ts';
import { readTrustFile } from './keys/trust-file.ts';
import { decodeToken } from './tokens/decode-token.ts';
import { type DelegateOptions, delegate, type IssuedToken } from './tokens/delegate.ts';
import { verifyToken } from './tokens/verify-token.ts';

export interface RotationResult {
  readonly name?: string;
  readonly previous: string;
  readonly fingerprint: string;
  readonly expiresAtMs?: number;
  /** The new token was delegated from the old key, and becomes invalid if that is revoked. */
  readonly dependsOnPrevious: boolean;
}

/** Errors: NoSuchKey (no such file, or no issuer where one is needed), TokenWidened (chain too long), TokenExpired, TokenForged, TokenRevoked. */
export async function rotateKeyFile(path: string, keys: KeyDirectory, nowMs: number): Promise<RotationResult> {
  const { keyPair: old, token } = await readKeyFile(path);
  const keyPair = createKeyPair();
  const fingerprints = { previous: old.fingerprint, fingerprint: keyPair.fingerprint };
  if (token === undefined) {
    await writeKeyFile(path, { keyPair });
    return { ...fingerprints, dependsOnPrevious: false };
  }
  const { grant, links } = decodeToken(token);
  const ttlMs = grant.expiresAtMs - nowMs;
  if (ttlMs <= 0) throw new ZhongkuiError('TokenExpired', `the token in ${path} has expired: to create a new one, use feitian key grant`);
  const dependsOnPrevious = links.length > 1;
  const issued = dependsOnPrevious
    ? await delegate({ token, keyPair: old }, { holder: keyPair, ttlMs }, nowMs)
    : await issueAgain(token, { holder: keyPair, ttlMs }, keys, nowMs);
  await writeKeyFile(path, { keyPair, token: issued.token });
  return { name: grant.name, ...fingerprints, expiresAtMs: issued.expiresAtMs, dependsOnPrevious };
}

/** Issues a token with the contents of the old one. The old token is verified first, so that a manipulated file can't gain permissions. */
async function issueAgain(
  token: string,
  { holder, ttlMs }: { holder: DelegateOptions['holder'] & { fingerprint: string }; ttlMs: number },
  keys: KeyDirectory,
  nowMs: number,
): Promise<IssuedToken> {
  const issuer = await openIssuer(keys);
  const trust = await readTrustFile(keys.trustFile);
  const isTrusted = (untilMs = Number.POSITIVE_INFINITY): boolean => untilMs > nowMs;
  const { grant } = await verifyToken(token, (fingerprint) =>
    trust.keys.find((key) => key.fingerprint === fingerprint && isTrusted(key.untilMs)),
  );
  const revoked = (await keys.store.list()).find(({ id, revoked }) => revoked && revoked.fromMs <= nowMs && grant.revocableBy.includes(id));
  if (revoked) throw new ZhongkuiError('TokenRevoked', `${revoked.id} was revoked: ${revoked.revoked!.reason}`);
  return await issue(issuer, { name: grant.name, holder, capabilities: grant.capabilities, ttlMs }, nowMs);
}
