import { checkSignature, type FindKey, isPresigned } from '../../access-keys/client.ts';
import { S3Error } from '../core/s3-error.ts';
import { bodyOf, payloadKind } from './payload.ts';
import { isPostForm, readPostForm } from './post-form.ts';
import type { Incoming, S3Request } from './request.ts';
import { rethrowAsS3Error, SIGNED_SERVICE } from './signatures.ts';
import { withHeadersOfQuery } from './with-headers.ts';

export interface AuthenticateOptions {
  readonly findKey: FindKey;
  readonly region: string;
  readonly nowMs: number;
}

/** Checks the signature of an S3 request. An unsigned request is anonymous: the result has no `caller`. */
export async function authenticate(incoming: Incoming, options: AuthenticateOptions): Promise<S3Request> {
  if (isPostForm(incoming)) return readPostForm(incoming, options);
  const expected = { ...options, service: SIGNED_SERVICE, payloadHash: () => payloadHash(incoming) };
  const signer = await checkSignature(incoming, expected).catch(rethrowAsS3Error);
  const request = isPresigned(incoming.query) ? withHeadersOfQuery(incoming) : incoming;
  return { ...request, ...(signer ? { caller: signer.holder } : {}), body: await bodyOf(incoming, signer?.signing) };
}

/** The payload hash that the signature covers. Only presigned URLs may omit it. */
function payloadHash(incoming: Incoming): string {
  const kind = payloadKind(incoming);
  if (kind !== undefined) return kind;
  if (incoming.headers.authorization === undefined) return incoming.query.get('X-Amz-Content-Sha256') ?? 'UNSIGNED-PAYLOAD';
  throw new S3Error('InvalidRequest', 'Missing required header for this request: x-amz-content-sha256');
}
