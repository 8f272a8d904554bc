/**
 * Rules for issuing certificates to hosts (called `machine` in records and requests). They are pure functions over the authority's records. Each
 * returns the reason for a refusal, or undefined.
 *
 *   - A token admits one key. The same key may repeat its request while the token is valid, because the answer may have been lost.
 *   - A token for a named host is valid only for that host, known or new. A token without a name is valid only for unknown hosts.
 *   - An address belongs to the host that has a valid certificate for it, unless the token lists it. Any host may have loopback addresses.
 *   - A renewal may not ask for more than the current certificate contains.
 */
import { isLoopback } from '../../base/is-loopback.ts';
import { addressProblem, fullHostName, isDnsLabel } from './host-names.ts';

/** The certificate authority's record of a join token, the one-time secret with which a new host gets its first certificate. */
export interface TokenRecord {
  readonly id: string;
  /** The token's public key, base64url. */
  readonly key: string;
  readonly machine?: string | undefined;
  /** Addresses that the host may have. If absent, any that no other host has. */
  readonly addresses?: readonly string[] | undefined;
  readonly createdAtMs: number;
  readonly expiresAtMs: number;
}

export interface TokenUse {
  /** SHA-256 of the public key that was certified, base64url. */
  readonly key: string;
  readonly machine: string;
  readonly atMs: number;
}

/** The authority's record of a host and its latest certificate. */
export interface HostRecord {
  readonly machine: string;
  readonly addresses: readonly string[];
  /** Id of the token with which the host joined. */
  readonly token: string;
  readonly serial: string;
  readonly notAfterMs: number;
  /** If set, the host gets no more certificates, for this reason. */
  readonly barred?: string | undefined;
}

export interface CsrContents {
  /** The host's name, from the subject's common name. */
  readonly machine: string;
  readonly names: readonly string[];
  /** IP addresses in canonical form. */
  readonly addresses: readonly string[];
  /** SHA-256 of the public key, base64url. */
  readonly key: string;
}

export const ADDRESSES_MAX = 16;

/** Checks a request, independent of who sent it. */
export function requestProblem(requested: CsrContents, cluster: string): string | undefined {
  const { machine, names, addresses } = requested;
  if (!isDnsLabel(machine)) return 'the subject must be CN=<host>, in lower-case letters, digits and dashes';
  const own = fullHostName(machine, cluster);
  if (names.length !== 1 || names[0] !== own) return `its only name must be ${own}`;
  if (addresses.length > ADDRESSES_MAX) return `it has more than ${ADDRESSES_MAX} addresses`;
  if (new Set(addresses).size < addresses.length) return 'it contains an address twice';
  for (const address of addresses) {
    const problem = addressProblem(address);
    if (problem) return `${address} ${problem}`;
  }
  return undefined;
}

/** Checks whether a token admits this key. `use`: the token's first use, if any. */
export function tokenProblem(token: TokenRecord, use: TokenUse | undefined, requested: CsrContents, nowMs: number): string | undefined {
  if (nowMs >= token.expiresAtMs) return 'the token has expired';
  if (use && (use.key !== requested.key || use.machine !== requested.machine))
    return `the token was used${use.key === requested.key ? ` for ${use.machine}` : ', by another key'}`;
  return undefined;
}

/** Checks whether a token is valid for this host name and its addresses. */
export function hostProblem(token: TokenRecord, requested: CsrContents, hosts: Iterable<HostRecord>, nowMs: number): string | undefined {
  const { machine, addresses } = requested;
  if (token.machine !== undefined && token.machine !== machine) return `the token is for ${token.machine}, not for ${machine}`;
  for (const known of hosts) {
    if (known.machine === machine) {
      if (known.barred !== undefined && token.machine !== machine) return `${machine} is barred: ${known.barred}`;
      if (token.machine === undefined && known.token !== token.id)
        return `there is already a host ${machine}, and the token was not created for it`;
    } else if (token.addresses === undefined && nowMs < known.notAfterMs) {
      // Loopback addresses exist on every host, so they do not identify one.
      const taken = known.addresses.find((address) => addresses.includes(address) && !isLoopback(address));
      if (taken !== undefined) return `${taken} belongs to ${known.machine}`;
    }
  }
  if (token.addresses === undefined) return undefined;
  const disallowed = addresses.find((address) => !token.addresses!.includes(address) && !isLoopback(address));
  return disallowed === undefined ? undefined : `the token does not allow ${disallowed}`;
}

/** Checks whether a certificate may be renewed with the requested contents. */
export function renewalProblem(
  current: Pick<CsrContents, 'machine' | 'addresses'>,
  requested: CsrContents,
  known: HostRecord | undefined,
): string | undefined {
  const { machine } = current;
  if (requested.machine !== machine) return `the certificate belongs to ${machine}, not to ${requested.machine}`;
  if (known?.barred !== undefined) return `${machine} is barred: ${known.barred}`;
  const disallowed = requested.addresses.find((address) => !current.addresses.includes(address));
  return disallowed === undefined ? undefined : `the certificate is not for ${disallowed}: join again with a token to change addresses`;
}
