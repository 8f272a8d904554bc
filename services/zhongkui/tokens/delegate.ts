/** Delegation: the holder of a token appends a signed link that gives some of its capabilities to another key. No issuer or network is needed. */
import { newId } from '../../base/ids.ts';
import { type Capability, CHAIN_LINKS_MAX, TOKEN_BYTES_MAX, ZhongkuiError } from '../contract.ts';
import { assertNarrower, checkCapabilities } from '../core/capability.ts';
import { isDelegatedName, isName } from '../core/names.ts';
import type { KeyPair, PublicKey } from '../keys/key-pair.ts';
import { decodeToken, joinLinks } from './decode-token.ts';
import { signLink } from './sign-link.ts';

export interface KeyWithToken {
  readonly token: string;
  readonly keyPair: KeyPair;
}

export interface DelegateOptions {
  /** Set it to know the id in advance, for example to revoke the token without having seen it. @default a new id */
  readonly id?: string;
  readonly holder: Pick<PublicKey, 'x'>;
  /** See core/names.ts. @default the name in the parent token */
  readonly name?: string;
  /** @default all capabilities of the parent token */
  readonly capabilities?: readonly Capability[];
  /** Lifetime. It is shortened if the parent token expires earlier. */
  readonly ttlMs: number;
}

export interface IssuedToken {
  readonly token: string;
  /** Revoking this id also revokes all tokens that were delegated from it. */
  readonly id: string;
  readonly expiresAtMs: number;
}

/** Errors: TokenWidened, InvalidCapability, WrongHolder. */
export async function delegate({ token, keyPair }: KeyWithToken, options: DelegateOptions, nowMs: number): Promise<IssuedToken> {
  const { grant, links, texts, cluster } = decodeToken(token);
  if (grant.holder !== keyPair.fingerprint) throw new ZhongkuiError('WrongHolder', 'the token belongs to another key');
  if (links.length >= CHAIN_LINKS_MAX) throw new ZhongkuiError('TokenWidened', `a token has at most ${CHAIN_LINKS_MAX} links`);
  const name = options.name ?? grant.name;
  if (!isName(name) || !isDelegatedName(name, grant.name))
    throw new ZhongkuiError(
      'TokenWidened',
      `${grant.name} cannot delegate under the name ${JSON.stringify(name)}: it must start with its own name, or name an attempt`,
    );
  const capabilities = assertNarrower(grant.capabilities, checkCapabilities(options.capabilities ?? grant.capabilities));
  const { notBeforeSeconds, expiresAtSeconds } = validityPeriod(nowMs, options.ttlMs, grant.expiresAtMs);
  const id = options.id ?? newId();
  const link = await signLink(
    { id, cluster, name, key: options.holder.x, capabilities, notBeforeSeconds, expiresAtSeconds, previous: links.at(-1)!.digest },
    keyPair,
  );
  return { token: checkTokenLength(joinLinks([...texts, link])), id, expiresAtMs: expiresAtSeconds * 1000 };
}

/** Validity in whole seconds, as tokens store it. It is never shorter than requested. */
export function validityPeriod(
  nowMs: number,
  ttlMs: number,
  latestMs = Number.POSITIVE_INFINITY,
): { notBeforeSeconds: number; expiresAtSeconds: number } {
  if (!(ttlMs > 0)) throw new ZhongkuiError('TokenExpired', `a token cannot have a lifetime of ${ttlMs} ms`);
  const notBeforeSeconds = Math.floor(nowMs / 1000);
  const expiresAtSeconds = Math.min(Math.ceil((nowMs + ttlMs) / 1000), latestMs / 1000);
  if (expiresAtSeconds <= notBeforeSeconds) throw new ZhongkuiError('TokenExpired', 'the parent token has expired');
  return { notBeforeSeconds, expiresAtSeconds };
}

export function checkTokenLength(token: string): string {
  if (token.length > TOKEN_BYTES_MAX) throw new ZhongkuiError('TokenWidened', `the token would be longer than ${TOKEN_BYTES_MAX} bytes`);
  return token;
}
