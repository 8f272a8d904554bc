/**
 * The types and limits of Zhongkui, which authenticates callers and checks their permissions.
 *
 * - A *key pair* (Ed25519, RFC 8032) identifies a user or a service.
 * - A *capability* says which operations its holder may perform on all resources under a prefix.
 * - A *token* gives capabilities to one key. It is signed by an *issuer* that the cluster trusts, or *delegated* by the holder of another token, who can only
 *   pass on some or all of its own capabilities.
 *
 * A token alone is useless: a caller must also prove for each connection that it holds the key.
 */
import { FeitianError } from '../base/errors.ts';
import type { Identity } from '../kuafu/guard-contract.ts';

export const ZHONGKUI_CODES = [
  'TokenMalformed', // the token is missing, or not in a valid format
  'TokenForged', // a signature is not valid, or the issuer is not trusted
  'TokenExpired',
  'TokenNotYetValid',
  'TokenRevoked',
  'TokenWidened', // a delegated token allows more than its parent, or the chain is too long
  'WrongHolder', // the proof was made with a key other than the one in the token, or for another connection
  'RevocationsStale', // this server has had no update of revocations for too long, so it rejects callers
  'KeyUnsafe', // other users may read a key file
  'KeyMalformed',
  'NoSuchKey',
  'KeyExists',
  'InvalidResource', // a resource name is not in canonical form; details.resource
  'InvalidCapability',
  'JoinRefused', // the join token is unknown, used or expired
  'CertificateRefused', // the sender may not have the certificate that it requests
] as const;
export type ZhongkuiCode = (typeof ZHONGKUI_CODES)[number];

export class ZhongkuiError extends FeitianError<ZhongkuiCode> {
  static readonly codes = ZHONGKUI_CODES;
}

/**
 * The operations on resources. No operation includes another. `admin` is for managing the service itself, not somebody's data.
 *
 *   read   view, list                          write  create, change, delete
 *   run    start and stop programs             admin  members, drains, snapshots, keys      peer  take part in the service as one of its servers
 *
 * Resource names have the form `<scheme>://<cluster>/<segment>/…`. Each service chooses its scheme (`resourceScheme` in its `role.ts`). Only the
 * canonical form is accepted (see core/resource.ts): an ambiguous name is rejected, never corrected.
 */
export const OPERATIONS = ['read', 'write', 'run', 'admin', 'peer'] as const;
export type Operation = (typeof OPERATIONS)[number];

export interface Capability {
  /**
   * Covers this resource and everything below it, by whole segments: `pangu://local/a` covers `pangu://local/a/b` but not `pangu://local/ab`.
   * `<scheme>://<cluster>/` covers all resources of a scheme.
   */
  readonly resource: string;
  readonly operations: readonly Operation[];
  /** @default none */
  readonly limits?: CapabilityLimits;
}

/**
 * Rate and size limits for calls that name a resource. A call counts against every link (delegation step) of its token that has limits, so all tokens
 * that descend from a link share its limits.
 */
export interface CapabilityLimits {
  /** Applies at each server separately. Up to one second's worth of calls may arrive at once. Further calls fail with Overloaded and retryAfterMs. */
  readonly callsPerSecond?: number;
  /** Size of a request with its attachment. Larger calls fail with PermissionDenied. */
  readonly bytesPerCall?: number;
}

/** A link with limits. A token is a chain of signed links: one from the issuer, and one per delegation. */
export interface LimitedLink {
  /** Identifies the link. The link's id would not do, because the signer chooses it and could reuse the id of another link. */
  readonly digest: string;
  readonly capabilities: readonly Capability[];
}

/** The contents of a token whose signatures are valid. */
export interface Grant {
  /** Id of the last link. It is unique, and can be revoked. */
  readonly id: string;
  /** `user/alice`, `service/pangu-master`, `attempt/<run>/<task>/<instance>/<attempt>`. */
  readonly name: string;
  /** Fingerprint (RFC 7638 thumbprint, base64url) of the holder's key. */
  readonly holder: string;
  readonly capabilities: readonly Capability[];
  /** All links that have a capability with limits, starting at the issuer. */
  readonly limitedBy: readonly LimitedLink[];
  readonly notBeforeMs: number;
  /** The earliest expiry of all links. */
  readonly expiresAtMs: number;
  /** Ids of all links and delegations, and fingerprints of all keys in the chain. If any of them is revoked, the token is no longer valid. */
  readonly revocableBy: readonly string[];
}

/** Maximum clock skew between hosts. Tokens are accepted from this long before their start until this long after their end. */
export const CLOCK_SKEW_MS_MAX = 60_000;
/** A revocation takes effect everywhere within this time: a server without an update from Nuwa for this long rejects even known callers. */
export const REVOCATION_FRESH_MS = 30_000;
/** Maximum number of links in a token, including the issuer's. */
export const CHAIN_LINKS_MAX = 8;
export const TOKEN_BYTES_MAX = 16 * 1024;

/** Revocations in Nuwa. Each is a child named by the revoked id or fingerprint, with the value `{ expiresAtMs, reason }` as JSON. */
export const REVOCATIONS_PATH = '/zhongkui/revoked';

/**
 * The name under which a key revokes a link that it has signed. The link's id would not do: its signer chooses it, and could choose that of any other
 * token. No id and no fingerprint has a dot.
 */
export const delegationId = (signer: string, linkId: string): string => `${signer}.${linkId}`;

/** The identity of a process, which can also delegate its capabilities. */
export interface ProcessIdentity extends Identity {
  readonly name: string;
  /** Creates a token with some of this identity's capabilities. Works offline. Errors: TokenWidened, InvalidCapability. */
  delegate(options: {
    /** @default a new one */
    id?: string;
    /** The public key of the new holder: `x` of its JWK. */
    holder: { readonly x: string };
    name?: string;
    capabilities?: readonly Capability[];
    ttlMs: number;
  }): Promise<{ token: string; expiresAtMs: number }>;
}

/** The identity of a process and the keys that it trusts. Part of every role's configuration. */
export interface SecurityConfig {
  /** File with this process's key pair and token: see keys/identity-file.ts. It must be readable only by its owner. */
  identityFile: string;
  /** Public keys of the issuers and, if the cluster has a certificate authority, its certificates. */
  trustFile: string;
  /** Certificate and key of this host. If set, Kuafu uses only TLS, as a server and as a client. */
  tls?: { certificateFile: string; keyFile: string };
}
