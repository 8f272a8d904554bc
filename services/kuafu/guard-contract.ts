/**
 * The interface between Kuafu and the authorization service (Zhongkui). Kuafu transmits credentials and asks for decisions; it knows nothing about
 * keys and tokens.
 *
 * A server starts each connection with a new *challenge*. The client answers it once for each identity that it uses on the connection, with
 * *credentials*: a token with its rights, and a proof, bound to this challenge, that it holds the token's key. From these, the guard creates a
 * *caller*, which the connection caches, so that each call needs only a lookup in memory.
 */
import type { Owners } from '../zhongkui/owners-contract.ts';

export interface Challenge {
  /** 32 random bytes, new for each connection. */
  readonly nonce: Uint8Array;
  /** The server's cluster, as stated in its hello. */
  readonly cluster: string;
  /** A secret of this TLS connection's two ends (RFC 9266 tls-exporter), which binds a proof to the connection. Absent without TLS. */
  readonly binding?: Uint8Array;
}

/** The credentials as they are sent; at most CREDENTIALS_BYTES_MAX together. */
export interface Credentials {
  readonly token: string;
  readonly proof: Uint8Array;
}
export const CREDENTIALS_BYTES_MAX = 32 * 1024;

/** The client's side of authentication: presents credentials for a challenge. */
export interface Identity {
  /** Changes when there are new credentials. Connections then send them before the next call. */
  readonly version: number;
  present(challenge: Challenge): Credentials;
}

/** The server's side of authentication: verifies credentials and audits calls. `peer` is the address of the client, if it has one. */
export interface Guard {
  readonly owners?: Owners | undefined;
  /** Throws FeitianError for refused credentials (forged, expired, revoked, wrong holder), with `details.undecided` if the guard can't tell now. */
  admit(credentials: Credentials, challenge: Challenge, peer?: string): Promise<Caller> | Caller;
  /** Called for each refusal, for the audit log; `caller` is NOBODY if none was authenticated. */
  refused(caller: Caller, method: string, operation: string, resource: string, reason: string, peer?: string): void;
  /** Called for each allowed call, for the audit log, so it must be fast. */
  allowed(caller: Caller, method: string, operation: string, resource: string, peer?: string): void;
}

export interface Caller {
  /** The caller's name for people and logs, such as `user/alice` or `service/pangu-master`. */
  readonly name: string;
  /** Fingerprint of the key; empty for NOBODY. */
  readonly key: string;
  /**
   * Digest of the token, which nobody can choose; empty for NOBODY. Anything issued for this token, such as Pangu's tickets, expires with it, even if
   * the same key has other tokens.
   */
  readonly token: string;
  /** The name of the identity that delegated the rights, if it differs. It is for the audit log. */
  readonly from?: string;
  readonly isDelegated?: boolean;
  /** The cluster of its token. */
  readonly cluster?: string;
  /** The team of which the caller is a member. */
  readonly team?: string | undefined;
  /** The token ids and keys of the caller's delegation chain. The issuer's key is left out, because it is revoked after a routine rotation. */
  readonly revocableBy?: readonly string[];
  /** Why the operation is not allowed now, or undefined if it is. Runs for each call, so it answers from memory, even about expiry and revocation. */
  refusal(operation: string, resource: string): string | undefined;
  /**
   * Charges a call to the caller's rate limits: once for all its resources, after `refusal` has allowed it and right before it runs. Returns
   * undefined if the call may run. `bytes` is the size of the request with its attachment. For a call without resources, `operation` is its
   * subsystem's scheme, and any of that subsystem's limits with remaining capacity is used.
   */
  limit?(operation: string, resources: string | readonly string[], bytes: number): CallLimit | undefined;
  /** Returns the reason if the credentials are no longer valid at all (expired, revoked); calls are then `Unauthenticated`. */
  ended(): string | undefined;
  /** Whether `ended` only means that the validity cannot be determined now. Such calls may be repeated, here or elsewhere. */
  undecided?(): boolean;
}

/** Why a call exceeds its caller's limits. Without `retryAfterMs`, it would exceed them at any time. */
export interface CallLimit {
  readonly reason: string;
  readonly retryAfterMs?: number;
}

export const NOBODY: Caller = {
  name: 'nobody',
  key: '',
  token: '',
  refusal: () => 'no identity came with the call',
  ended: () => undefined,
};

/** For handlers that check a right themselves. Only a server without a guard lets NOBODY reach them. */
export const callerMay = (caller: Caller, operation: string, resource: string): boolean =>
  caller === NOBODY || caller.refusal(operation, resource) === undefined;
