import { createHash } from 'node:crypto';
import { isPlainPush, type Push, pushId } from '../../services/ace/contract.ts';
import { SIGNATURE_VALID_MS } from '../../services/fuxi/client.ts';
import { quotaResource } from '../../services/fuxi/master-contract.ts';
import type { Challenge, Identity } from '../../services/kuafu/guard-contract.ts';
import { resourceOf } from '../../services/kuafu/resource-contract.ts';
import { refuse } from '../fuxi/failures.ts';
import { assertPermitted, type RequiredPermission, signerOf } from '../signed-by.ts';
import type { AceServices } from './services.ts';

/** Separates the signatures of pushes (`feitian app push`) from those of jobs and connections, which use other bindings. */
const BINDING = createHash('sha256').update('feitian push 1').digest();

function challengeOf(cluster: string, { pusher: _, ...signedFields }: Push, expires: number): Challenge {
  const text = JSON.stringify([pushId(signedFields.app), expires, signedFields]);
  return { cluster, nonce: createHash('sha256').update(text).digest(), binding: BINDING };
}

/** Signs the input of `acePush` with the user's identity, so that its activities can check who pushed. */
export function signedPush(identity: Pick<Identity, 'present'>, push: Push): Push {
  const expires = Math.floor((Date.now() + SIGNATURE_VALID_MS) / 1000);
  const { token, proof } = identity.present(challengeOf(push.cluster, push, expires));
  return { ...push, pusher: { token, proof: Buffer.from(proof).toString('base64url'), expires } };
}

/**
 * Checks that the signer of a push may register releases, and run jobs if the cluster requires signed jobs. A push's activities have the worker's
 * rights, so each calls this first, with the further permissions that it needs in `more`. Failures: SubmitterUnknown, PermissionDenied.
 */
export async function checkPusher(
  { pushers, jobSigner }: Pick<AceServices, 'pushers' | 'jobSigner'>,
  push: Push,
  ...more: readonly RequiredPermission[]
): Promise<void> {
  if (!pushers) return;
  const { guard, cluster } = pushers;
  const { pusher } = push;
  if (!pusher) throw refuse('SubmitterUnknown', 'this cluster has keys, so a push must be signed; "feitian app push" does that');
  const signer = await signerOf(guard, pusher, challengeOf(cluster, push, pusher.expires), { what: 'push', nowMs: Date.now() });
  const team = isPlainPush(push) ? guard.owners?.teamOf(push.app) : undefined;
  assertPermitted(guard, signer, 'ace.push', [
    { operation: 'write', resource: resourceOf('dayu', cluster, ...(team ? [push.app] : [])) },
    ...(jobSigner ? [{ operation: 'run', resource: quotaResource(team ?? 'default', cluster) }] : []),
    ...more,
  ]);
}
