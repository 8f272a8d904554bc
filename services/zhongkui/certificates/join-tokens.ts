import { X509Certificate } from 'node:crypto';
import { type Clock, systemClock } from '../../base/clock.ts';
import { newId } from '../../base/ids.ts';
import { ZhongkuiError } from '../contract.ts';
import { ADDRESSES_MAX } from '../core/admission.ts';
import { addressProblem, isDnsLabel } from '../core/host-names.ts';
import { formatJoinToken, JOIN_TTL_MS_DEFAULT, JOIN_TTL_MS_MAX } from '../core/join-token.ts';
import type { Authority, Root } from './authority.ts';
import { canonicalAddress, fingerprintOf } from './encodings.ts';
import type { JoinStore } from './join-store.ts';
import { newJoinSecret } from './proofs.ts';

export interface JoinTokenOptions {
  /** The only host that can use the token. @default any host that the authority does not know yet */
  machine?: string;
  /** Addresses that the host may have. @default any that no other host has */
  addresses?: readonly string[];
  /** Lifetime. @default one hour; at most one day */
  ttlMs?: number;
}

/** Creates a one-time token with which a new host gets its certificate. Its text is only returned, not stored. Errors: CertificateRefused. */
export async function createJoinToken(
  { authority, store, clock = systemClock }: { authority: Authority; store: JoinStore; clock?: Clock },
  { machine, addresses, ttlMs = JOIN_TTL_MS_DEFAULT }: JoinTokenOptions = {},
): Promise<{ id: string; token: string; expiresAtMs: number }> {
  if (machine !== undefined && !isDnsLabel(machine))
    throw refused(`${machine} is not a valid host name: use lower-case letters, digits and dashes`);
  if (!(ttlMs > 0 && ttlMs <= JOIN_TTL_MS_MAX)) throw refused(`a join token can be valid for at most ${JOIN_TTL_MS_MAX / 3_600_000} hours`);
  const createdAtMs = clock.nowMs();
  const expiresAtMs = createdAtMs + ttlMs;
  const signing = await authority.signing();
  const roots = (await authority.trusted()).filter((root) => root.signsFromMs >= signing.signsFromMs && root.signsFromMs < expiresAtMs);
  const { secret, key } = newJoinSecret();
  const id = newId();
  await store.add({
    id,
    key,
    ...(machine === undefined ? {} : { machine }),
    ...(addresses === undefined ? {} : { addresses: addresses.map(checkedAddress) }),
    createdAtMs,
    expiresAtMs,
  });
  const token = formatJoinToken({ cluster: authority.cluster, id, secret, roots: roots.map(fingerprintOfRoot) });
  return { id, token, expiresAtMs };
}

/** The fingerprint of a root, as it is used in join tokens. */
export function fingerprintOfRoot({ certificate }: Pick<Root, 'certificate'>): string {
  return fingerprintOf(new X509Certificate(certificate).raw);
}

function checkedAddress(text: string, i: number): string {
  if (i >= ADDRESSES_MAX) throw refused(`a host can have at most ${ADDRESSES_MAX} addresses`);
  const address = canonicalAddress(text);
  const problem = address === undefined ? 'is not an IP address' : addressProblem(address);
  if (address === undefined || problem !== undefined) throw refused(`${text} ${problem}`);
  return address;
}

function refused(reason: string): ZhongkuiError {
  return new ZhongkuiError('CertificateRefused', reason);
}
