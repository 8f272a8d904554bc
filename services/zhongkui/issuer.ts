import { newId } from '../base/ids.ts';
import { type Capability, ZhongkuiError } from './contract.ts';
import { checkCapabilities } from './core/capability.ts';
import { isName } from './core/names.ts';
import type { KeyPair, PublicKey } from './keys/key-pair.ts';
import type { IssuedStore } from './store.ts';
import { checkTokenLength, type IssuedToken, validityPeriod } from './tokens/delegate.ts';
import { signLink } from './tokens/sign-link.ts';

/** Maximum lifetime of tokens. Revocations must be kept this long. */
export const TOKEN_TTL_MS_MAX = 400 * 86_400_000;

export interface IssueOptions {
  /** Tokens with the same id are revoked together. @default a new one */
  readonly id?: string | undefined;
  /** The holder's name, such as `user/alice` or `service/pangu-master`. */
  readonly name: string;
  readonly holder: Pick<PublicKey, 'x' | 'fingerprint'>;
  readonly capabilities: readonly Capability[];
  readonly ttlMs: number;
}

/** The key that signs a cluster's tokens, and that all servers trust. */
export interface Issuer {
  readonly cluster: string;
  readonly keyPair: KeyPair;
  /** Where to keep records of issued tokens, if anywhere. */
  readonly store?: IssuedStore;
}

/** Issues a token for a key: signs its first link, and records it. Errors: InvalidCapability, KeyMalformed, TokenExpired, TokenRevoked. */
export async function issue({ cluster, keyPair, store }: Issuer, options: IssueOptions, nowMs: number): Promise<IssuedToken> {
  const { name, holder, ttlMs } = options;
  if (!isName(name))
    throw new ZhongkuiError('KeyMalformed', `${JSON.stringify(name)} is not a valid name: use user/<name> or service/<name>`);
  const capabilities = checkCapabilities(options.capabilities);
  if (ttlMs > TOKEN_TTL_MS_MAX)
    throw new ZhongkuiError('InvalidCapability', `a token can be valid for at most ${TOKEN_TTL_MS_MAX / 86_400_000} days`);
  const revoked = (await store?.get(holder.fingerprint))?.revoked;
  if (revoked)
    throw new ZhongkuiError(
      'TokenRevoked',
      `the key ${holder.fingerprint} was revoked (${revoked.reason}): to replace it, use feitian key create`,
    );
  const { notBeforeSeconds, expiresAtSeconds } = validityPeriod(nowMs, ttlMs);
  const id = options.id ?? newId();
  const token = checkTokenLength(
    await signLink({ id, cluster, name, key: holder.x, capabilities, notBeforeSeconds, expiresAtSeconds }, keyPair),
  );
  const expiresAtMs = expiresAtSeconds * 1000;
  await store?.put({
    id,
    name,
    holder: holder.fingerprint,
    issuer: keyPair.fingerprint,
    capabilities: capabilities.map((capability) => ({ ...capability, operations: [...capability.operations] })),
    issuedAtMs: nowMs,
    expiresAtMs,
  });
  return { token, id, expiresAtMs };
}
