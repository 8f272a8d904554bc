/** Validates a token's chain of links (the issuer's, then one per delegation) and derives its grant: what it allows, for whom, until when. */
import { CHAIN_LINKS_MAX, CLOCK_SKEW_MS_MAX, delegationId, type Grant, type ZhongkuiCode, ZhongkuiError } from '../contract.ts';
import { assertNarrower } from './capability.ts';
import type { Link } from './link.ts';
import { isDelegatedName } from './names.ts';

/** A link with the fields that are derived from its encoding in the token. */
export interface ChainLink extends Link {
  /** Fingerprint of the key that signed it, as its header claims. */
  readonly signer: string;
  /** Fingerprint of the holder's key. */
  readonly holder: string;
  /** SHA-256 of its encoded text, base64url. */
  readonly digest: string;
}

/**
 * Checks that each link is signed by the previous holder according to its header, refers to the previous link, and allows no more than that link. The
 * signatures themselves are not verified here.
 */
export function grantOf(links: readonly ChainLink[]): Grant {
  const first = links[0];
  if (!first) throw new ZhongkuiError('TokenMalformed', 'a token must have a link');
  if (links.length > CHAIN_LINKS_MAX) throw new ZhongkuiError('TokenWidened', `a token has at most ${CHAIN_LINKS_MAX} links`);
  if (first.previous !== undefined) throw new ZhongkuiError('TokenForged', 'the first link of the token refers to a previous one');
  for (let i = 1; i < links.length; i++) checkDelegation(links[i - 1]!, links[i]!);
  const last = links.at(-1)!;
  const delegations = links.slice(1).map(({ signer, id }) => delegationId(signer, id));
  return {
    id: last.id,
    name: last.name,
    holder: last.holder,
    capabilities: last.capabilities,
    limitedBy: links
      .filter(({ capabilities }) => capabilities.some(({ limits }) => limits))
      .map(({ digest, capabilities }) => ({ digest, capabilities })),
    notBeforeMs: Math.max(...links.map(({ notBeforeSeconds }) => notBeforeSeconds)) * 1000,
    expiresAtMs: Math.min(...links.map(({ expiresAtSeconds }) => expiresAtSeconds)) * 1000,
    revocableBy: [...new Set([first.signer, ...links.flatMap(({ id, holder }) => [id, holder]), ...delegations])],
  };
}

function checkDelegation(parent: ChainLink, child: ChainLink): void {
  if (child.signer !== parent.holder) throw new ZhongkuiError('TokenForged', 'a link is not signed by the holder of the one before');
  if (child.previous !== parent.digest) throw new ZhongkuiError('TokenForged', 'a link was not made for the one before it');
  if (child.cluster !== parent.cluster) throw new ZhongkuiError('TokenWidened', 'a link is for another cluster than the one before');
  if (!isDelegatedName(child.name, parent.name))
    throw new ZhongkuiError(
      'TokenWidened',
      `${parent.name} cannot delegate under the name ${child.name}: it must start with its own name, or name an attempt`,
    );
  assertNarrower(parent.capabilities, child.capabilities);
}

/**
 * When a token stops being accepted. Clocks may differ by up to CLOCK_SKEW_MS_MAX, so tokens get that much leeway at both ends: a new token is valid
 * everywhere at once, and an expired one is invalid everywhere a minute later.
 */
export const acceptedUntilMs = (expiresAtMs: number): number => expiresAtMs + CLOCK_SKEW_MS_MAX;

export interface Refusal {
  readonly code: ZhongkuiCode;
  readonly reason: string;
}

export function timeRefusal({ notBeforeMs, expiresAtMs }: Pick<Grant, 'notBeforeMs' | 'expiresAtMs'>, nowMs: number): Refusal | undefined {
  if (nowMs >= acceptedUntilMs(expiresAtMs)) return { code: 'TokenExpired', reason: `the token expired at ${isoTime(expiresAtMs)}` };
  if (nowMs < notBeforeMs - CLOCK_SKEW_MS_MAX)
    return { code: 'TokenNotYetValid', reason: `the token is valid from ${isoTime(notBeforeMs)}` };
  if (notBeforeMs >= expiresAtMs) return { code: 'TokenExpired', reason: 'the token expires before it becomes valid' };
  return undefined;
}

const isoTime = (ms: number): string => new Date(ms).toISOString();
