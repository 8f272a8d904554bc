/** Signs job documents, so that a cluster can tell who submitted a job and check their permissions (see core/document/submission.ts). */

import { createHash } from 'node:crypto';
import type { Challenge, Identity } from '../kuafu/guard-contract.ts';
import { parseJob } from './core/document/document.ts';
import { encodeJob } from './core/document/encoding.ts';
import type { Job } from './core/document/job.ts';
import { type SubmitterStatement, submissionText } from './core/document/submission.ts';

/**
 * A job is signed as if it were an authentication challenge, so that the same code makes and checks both. A server can't obtain a job signature by
 * sending such a challenge: a caller takes the channel binding from its own end of the connection, and that never equals this constant.
 */
const BINDING = createHash('sha256').update('feitian job 1').digest();

export function jobChallenge(cluster: string, job: Pick<Job, 'submitter'>, workflowId: string, expires: number): Challenge {
  const nonce = createHash('sha256')
    .update(submissionText(job, workflowId, expires))
    .digest();
  return { cluster, nonce, binding: BINDING };
}

/** How long the signature is valid. A job is normally planned at once; this allows for a worker that is down for up to a day. */
export const SIGNATURE_VALID_MS = 86_400_000;

/** Returns the document with a signed statement of who submits it, valid only for this workflow id. */
export function signedJob(
  identity: Pick<Identity, 'present'>,
  document: object,
  { cluster, workflowId }: { cluster: string; workflowId: string },
): object {
  const { submitter: _, ...plain } = document as Record<string, unknown>;
  const parsed = parseJob(plain);
  if (!parsed.ok) throw new Error('InvalidJob: an invalid job cannot be signed');
  return { ...plain, submitter: signatureOf(identity, encodeJob(parsed.job), { cluster, workflowId }) };
}

/** @param signed an encoded job, or a request about a run */
export function signatureOf(
  identity: Pick<Identity, 'present'>,
  signed: object,
  { cluster, workflowId }: { cluster: string; workflowId: string },
): SubmitterStatement {
  const expires = Math.floor((Date.now() + SIGNATURE_VALID_MS) / 1000);
  const { token, proof } = identity.present(jobChallenge(cluster, signed, workflowId, expires));
  return { token, proof: Buffer.from(proof).toString('base64url'), expires };
}
