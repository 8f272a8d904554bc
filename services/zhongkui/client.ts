/** Zhongkui's API for other services: the identity of a process, the guard that checks callers, and token issuing and delegation. */

import { createHash } from 'node:crypto';
import type { AuditLog } from '../audit/contract.ts';
import { type Clock, systemClock } from '../base/clock.ts';
import { type Logger, silentLogger } from '../base/log.ts';
import type { Guard } from '../kuafu/guard-contract.ts';
import type { NuwaClient } from '../nuwa/contract.ts';
import { createAudit } from './audit.ts';
import { checkDependencies } from './core/revocation.ts';
import { createGuard } from './guard.ts';
import { type IssueOptions, type Issuer, issue as issueAt } from './issuer.ts';
import { openTrust } from './keys/trust-file.ts';
import type { Owners } from './owners-contract.ts';
import { countingAudit, reportRevocations } from './report-metrics.ts';
import { type FollowerOptions, followRevocations } from './revocations/follower.ts';
import { revoke as revokeAt } from './revocations/revoke.ts';
import { NO_REVOCATIONS, type RevocationView } from './revocations/view.ts';
import type { DependencyCheck, RevocationList } from './revocations-contract.ts';
import { type DelegateOptions, delegate as delegateAt, type IssuedToken, type KeyWithToken } from './tokens/delegate.ts';

export { authorityFiles } from './certificates/authority-files.ts';
export type { HostFiles } from './certificates/host-files.ts';
export { type CertificateManager, openCertificateManager } from './certificates/manager.ts';
export { checkCapabilities, coveringCapability, formatCapability, isNarrower, parseCapability } from './core/capability.ts';
export { allows, teamOf } from './core/ownership.ts';
export { covers, parseResource } from './core/resource.ts';
export { createGuard } from './guard.ts';
export { type Issuer, TOKEN_TTL_MS_MAX } from './issuer.ts';
export {
  ADMIN,
  ensureIdentity,
  ensureIssuer,
  type KeyDirectory,
  keyDirectory,
  openIssuer,
  rotateIssuer,
} from './key-directory.ts';
export {
  formatKeyFile,
  type HeldIdentity,
  identityOf,
  type KeyFile,
  openIdentity,
  parseKeyFile,
  readKeyFile,
  writeKeyFile,
} from './keys/identity-file.ts';
export {
  createKeyPair,
  formatPrivateKey,
  formatPublicKey,
  type KeyPair,
  type PublicKey,
  parsePrivateKey,
  parsePublicKey,
} from './keys/key-pair.ts';
export { readPrivateFile, writePrivateFile } from './keys/private-file.ts';
export { readTrustFile, type TrustedKey, trustOf, writeTrustFile } from './keys/trust-file.ts';
export { OwnerCache } from './owners.ts';
export { reportCertificate, reportToken } from './report-metrics.ts';
export { revokeDelegated } from './revocations/revoke.ts';
export { NO_REVOCATIONS } from './revocations/view.ts';
export { rotateKeyFile } from './rotate.ts';
export type { IssuedRecord } from './store.ts';
export { decodeToken } from './tokens/decode-token.ts';

/** Creates a token for another key with some of an identity's capabilities. Works offline. Errors: TokenWidened, InvalidCapability. */
export function delegate(
  identity: KeyWithToken,
  options: DelegateOptions,
  clock: Pick<Clock, 'nowMs'> = systemClock,
): Promise<IssuedToken> {
  return delegateAt(identity, options, clock.nowMs());
}

/** Issues a new token. Errors: InvalidCapability, KeyMalformed, TokenRevoked. */
export function issue(issuer: Issuer, options: IssueOptions, clock: Pick<Clock, 'nowMs'> = systemClock): Promise<IssuedToken> {
  return issueAt(issuer, options, clock.nowMs());
}

/** Derives a token id from these parts (SHA-256), so that anyone who knows them can revoke the token without having seen it. */
export function tokenIdOf(...parts: readonly string[]): string {
  return createHash('sha256').update(JSON.stringify(parts)).digest('base64url');
}

export interface RevokeOptions {
  /** What to revoke: a token's id, which also revokes all tokens that were delegated from it, or the fingerprint of a key. */
  readonly of: string;
  readonly reason: string;
  /** When the last affected token expires. The revocation can be deleted after that. */
  readonly expiresAtMs: number;
  /** When the revocation takes effect. @default at once */
  readonly fromMs?: number;
}

/** Revokes a token or a key. It takes effect everywhere within REVOCATION_FRESH_MS. */
export function revoke(
  nuwa: Pick<NuwaClient, 'transact'>,
  { of, ...revocation }: RevokeOptions,
  clock: Pick<Clock, 'nowMs'> = systemClock,
): Promise<void> {
  return revokeAt(nuwa, of, revocation, clock.nowMs());
}

export interface OpenGuardOptions {
  cluster: string;
  /** The file with the public keys of the trusted issuers. */
  trustFile: string;
  /** Source of the revocations. If the guard is needed before its process can reach Nuwa, omit this, and pass the client to `follow` later. */
  nuwa?: Pick<NuwaClient, 'follow' | 'get'>;
  /** Accept a revocation list of any age. Only for Nuwa's own servers, which are the source of that list. @default false */
  trustStale?: boolean;
  owners?: Owners;
  auditLog?: AuditLog;
  log: Logger;
  clock?: Clock;
}

export interface OpenGuard extends Guard {
  readonly revocations: RevocationList;
  /** Starts to follow the revocations. Resolves when they are loaded. Before that, all callers are rejected, unless `trustStale` is set. */
  follow(nuwa: Pick<NuwaClient, 'follow' | 'get'>): Promise<void>;
  close(): void;
}

/** Creates a guard with its data sources: trusted keys from a file, revocations from Nuwa, and the audit log. */
export async function openGuard(options: OpenGuardOptions): Promise<OpenGuard> {
  const { cluster, trustFile, nuwa, trustStale = false, owners, auditLog, log, clock = systemClock } = options;
  const closing = new AbortController();
  const trust = await openTrust(trustFile, { log });
  const audit = createAudit({ log: log.child({ log: 'audit' }), clock });
  const revocations = new DeferredRevocations();
  const guard = createGuard({ cluster, trust, clock, revocations, owners, audit: countingAudit(audit), auditLog, trustStale });
  const stopReporting = reportRevocations(revocations, clock);
  const follow = (from: Pick<NuwaClient, 'follow' | 'get'>): Promise<void> => {
    const follower = followRevocations({ nuwa: from, log, signal: closing.signal, clock });
    revocations.attach(follower);
    return follower.fresh;
  };
  if (nuwa) await follow(nuwa);
  return {
    ...guard,
    revocations,
    follow,
    close() {
      closing.abort();
      stopReporting();
      trust.close();
      audit.close();
    },
  };
}

/** Reads the revocations once. */
export async function readRevocations(nuwa: FollowerOptions['nuwa'], signal: AbortSignal): Promise<Pick<RevocationList, 'check'>> {
  const closing = new AbortController();
  const follower = followRevocations({ nuwa, log: silentLogger, signal: AbortSignal.any([signal, closing.signal]) });
  await follower.fresh.finally(() => closing.abort());
  const { revocations } = follower;
  return { check: (revocableBy) => checkDependencies(revocableBy, revocations) };
}

/** Revocations whose source is set later. Until then, the data counts as out of date. */
class DeferredRevocations implements RevocationView, RevocationList {
  #source: RevocationView = { ...NO_REVOCATIONS, freshUntilMs: Number.NEGATIVE_INFINITY };
  #attached = 0;

  attach(source: RevocationView): void {
    this.#source = source;
    this.#attached++;
  }

  check(revocableBy: readonly string[]): DependencyCheck {
    return checkDependencies(revocableBy, this.revocations);
  }

  get version(): number {
    return this.#source.version + this.#attached * SOURCE_VERSION_OFFSET;
  }

  get revocations(): RevocationView['revocations'] {
    return this.#source.revocations;
  }

  get freshUntilMs(): number {
    return this.#source.freshUntilMs;
  }
}

/** Offset between the versions of two sources, so that they never overlap. */
const SOURCE_VERSION_OFFSET = 2 ** 40;
