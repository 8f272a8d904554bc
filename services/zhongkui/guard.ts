import { createHash } from 'node:crypto';
import { type AuditLog, callerActor, LOGIN } from '../audit/contract.ts';
import { type Clock, systemClock } from '../base/clock.ts';
import { GenerationCache } from '../base/generation-cache.ts';
import { type Challenge, type Credentials, type Guard, NOBODY } from '../kuafu/guard-contract.ts';
import { type Audit, NO_AUDIT } from './audit.ts';
import { GuardedCaller } from './caller.ts';
import { TOKEN_BYTES_MAX, ZhongkuiError } from './contract.ts';
import { type PublicKey, publicKeyFromX } from './keys/key-pair.ts';
import type { Trust } from './keys/trust-file.ts';
import { Limiter } from './limiter.ts';
import type { Owners } from './owners-contract.ts';
import { recordAllowedCall } from './record-calls.ts';
import type { RevocationView } from './revocations/view.ts';
import { checkProof } from './tokens/proof.ts';
import { verifyToken } from './tokens/verify-token.ts';
import { perTurnClock } from './turn-clock.ts';

export interface GuardOptions {
  cluster: string;
  trust: Trust;
  revocations: RevocationView;
  owners?: Owners | undefined;
  clock?: Clock;
  /** For the process's own log and metrics. */
  audit?: Audit;
  auditLog?: AuditLog | undefined;
  /** Accepts revocation data of any age. Only for Nuwa's servers, which must admit each other before they can serve it. @default false */
  trustStale?: boolean;
}

/** Number of verified tokens that are cached, in each of two generations. Each needs about 2 KiB. */
const VERIFIED_MAX = 4_096;

interface Verified {
  readonly caller: GuardedCaller;
  readonly holder: PublicKey;
}

/**
 * Authenticates callers and checks their permissions. A token is verified once, link by link, and cached by its digest. A later connection with the
 * same token needs only one signature check, of its proof, and shares the caller object and its cache.
 */
export function createGuard(options: GuardOptions): Guard {
  const { cluster, trust, revocations, owners, clock = systemClock, audit = NO_AUDIT, auditLog, trustStale = false } = options;
  // `perTurnClock` caches the time for all calls from one socket read. Test clocks are used directly, as they change only when a test says so.
  const callClock = clock === systemClock ? perTurnClock(clock) : clock;
  const sources = { clock: callClock, trust, revocations, owners, trustStale, limiter: new Limiter(callClock) };
  const verifiedTokens = new GenerationCache<Verified>(VERIFIED_MAX);
  const inFlight = new Map<string, Promise<Verified>>();

  const verify = async (token: string): Promise<Verified> => {
    const verified = await verifyToken(token, (fingerprint) => trust.issuer(fingerprint));
    if (verified.cluster !== cluster) throw new ZhongkuiError('TokenForged', `the token is for another cluster than ${cluster}`);
    const caller = new GuardedCaller(verified, sources);
    return { caller, holder: publicKeyFromX(verified.links.at(-1)!.key) };
  };

  /** Verifies a token only once if many callers use it at the same time, such as after a server's restart. */
  const verifiedOf = async (token: string, digest: string): Promise<Verified> => {
    const found = verifiedTokens.get(digest);
    if (found) return found;
    let verifying = inFlight.get(digest);
    if (!verifying) {
      verifying = verify(token).finally(() => inFlight.delete(digest));
      inFlight.set(digest, verifying);
    }
    const verified = await verifying;
    verifiedTokens.set(digest, verified);
    return verified;
  };

  /** `onToken` gets the identity that a genuine token names, before the client has proved to be it. */
  const admit = async (
    { token, proof }: Credentials,
    challenge: Challenge,
    onToken: (claimed: GuardedCaller) => void,
  ): Promise<GuardedCaller> => {
    if (challenge.cluster !== cluster) throw new ZhongkuiError('WrongHolder', `the challenge is not one of cluster ${cluster}`);
    if (typeof token !== 'string' || token.length > TOKEN_BYTES_MAX)
      throw new ZhongkuiError('TokenMalformed', `this is not a valid token: the maximum length is ${TOKEN_BYTES_MAX} bytes`);
    const digest = createHash('sha256').update(token).digest();
    const { caller, holder } = await verifiedOf(token, digest.toString('base64url'));
    onToken(caller);
    // Check the token before the proof (the caller's signature of the challenge), to save work if it has expired.
    assertStillValid(caller);
    await checkProof(proof, digest, holder, challenge);
    assertStillValid(caller);
    return caller;
  };

  return {
    owners,
    async admit(credentials, challenge, peer) {
      let claimed = NOBODY;
      try {
        const caller = await admit(credentials, challenge, (named) => (claimed = named));
        audit.admitted(caller);
        if (!caller.isInternal) auditLog?.record('rpc', callerActor(caller, peer), { action: LOGIN });
        return caller;
      } catch (error) {
        const refusal = error instanceof ZhongkuiError ? error : new ZhongkuiError('TokenMalformed', 'the credentials are not valid');
        audit.rejected(refusal);
        auditLog?.record('rpc', callerActor(claimed, peer), { action: LOGIN, refusal: refusal.code });
        throw refusal;
      }
    },
    refused(caller, method, operation, resource, reason, peer) {
      audit.refused(caller, method, operation, resource, reason);
      auditLog?.record('rpc', callerActor(caller, peer), { action: method, resource, refusal: reason });
    },
    allowed(caller, method, operation, resource, peer) {
      if (auditLog && caller instanceof GuardedCaller) recordAllowedCall(auditLog, caller, method, operation, resource, peer);
      audit.allowed(caller, method, operation, caller instanceof GuardedCaller ? caller.prefixOf(operation, resource) : '');
    },
  };
}

function assertStillValid(caller: GuardedCaller): void {
  const end = caller.end();
  if (end) throw new ZhongkuiError(end.code, end.reason, caller.undecided() ? { details: { undecided: true } } : {});
}
