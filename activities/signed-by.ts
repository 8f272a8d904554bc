/** Authenticates and authorizes the signer of a workflow's input, because Temporal lets any client start workflows without Feitian's checks. */
import { hasCode, messageOf } from '../services/base/errors.ts';
import type { SubmitterStatement } from '../services/fuxi/core/document/submission.ts';
import type { Caller, Challenge, Guard } from '../services/kuafu/guard-contract.ts';
import { refuse } from './fuxi/failures.ts';

export type SignatureGuard = Pick<Guard, 'admit' | 'refused' | 'allowed' | 'owners'>;

export interface RequiredPermission {
  operation: string;
  resource: string;
}

/** Verifies a signature over `challenge` and returns its signer. `what` names the signed input in errors, e.g. `job`. Failure: SubmitterUnknown. */
export async function signerOf(
  guard: SignatureGuard,
  { token, proof, expires }: SubmitterStatement,
  challenge: Challenge,
  { what, nowMs }: { what: string; nowMs: number },
): Promise<Caller> {
  if (nowMs >= expires * 1000)
    throw refuse('SubmitterUnknown', `the ${what}'s signature expired at ${new Date(expires * 1000).toISOString()}`);
  try {
    return await guard.admit({ token, proof: Buffer.from(proof, 'base64url') }, challenge);
  } catch (error) {
    // This server's list of revoked tokens is out of date, so the token can't be checked now. The activity is retried.
    if (hasCode(error, 'RevocationsStale')) throw error;
    const why = hasCode(error, 'WrongHolder')
      ? `it was made with another key, for another ${what} or for another workflow id`
      : messageOf(error);
    throw refuse('SubmitterUnknown', `the ${what}'s signature is not valid: ${why}`);
  }
}

/** Checks that a signer has all the `wanted` permissions. `method` is recorded in the audit log. Failure: PermissionDenied. */
export function assertPermitted(guard: SignatureGuard, signer: Caller, method: string, wanted: readonly RequiredPermission[]): void {
  for (const { operation, resource } of wanted) {
    const reason = signer.refusal(operation, resource);
    if (reason === undefined) {
      guard.allowed(signer, method, operation, resource);
      continue;
    }
    guard.refused(signer, method, operation, resource, reason);
    throw refuse('PermissionDenied', `${signer.name} may not ${operation} ${resource}: ${reason}`);
  }
}
