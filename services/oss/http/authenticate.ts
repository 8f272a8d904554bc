import { checkSignature, type FindKey, isPresigned } from '../../access-keys/client.ts';
import { LOGIN } from '../../audit/contract.ts';
import { S3Error } from '../core/s3-error.ts';
import { bodyOf, payloadKind } from './payload.ts';
import { isPostForm, readPostForm } from './post-form.ts';
import type { Incoming, RequestObserver, S3Request } from './request.ts';
import { rethrowAsS3Error, SIGNED_SERVICE } from './signatures.ts';
import { withHeadersOfQuery } from './with-headers.ts';

export interface AuthenticateOptions {
  readonly findKey: FindKey;
  readonly region: string;
  readonly nowMs: number;
}

/** Checks an S3 request's signature; an unsigned one is anonymous and gets no `caller`. `signing` is the state for verifying a chunked body. */
export async function authenticate(incoming: Incoming, options: AuthenticateOptions): Promise<S3Request> {
  if (isPostForm(incoming)) return readPostForm(incoming, options);
  const expected = { ...options, service: SIGNED_SERVICE, payloadHash: () => payloadHash(incoming) };
  const signer = await checkSignature(incoming, expected).catch(rethrowAsS3Error);
  const request = isPresigned(incoming.query) ? withHeadersOfQuery(incoming) : incoming;
  return { ...request, ...(signer ? { caller: signer.holder } : {}), body: await bodyOf(incoming, signer?.signing) };
}

/** Authenticates a request, and tells the observer the result. */
export async function authenticateObserved(
  incoming: Incoming,
  options: AuthenticateOptions,
  observer: RequestObserver,
): Promise<S3Request> {
  const request = await authenticate(incoming, options).catch((error) => {
    throw observer.audit.refused(LOGIN, incoming.bucket, undefined, error);
  });
  observer.audit.signer = request.caller?.accessKeyId;
  if (request.caller) observer.onSigner(request.caller);
  return request;
}

/** The payload hash that the signature covers: the header `x-amz-content-sha256` (`payloadKind`). Only presigned URLs may omit it. */
function payloadHash(incoming: Incoming): string {
  const kind = payloadKind(incoming);
  if (kind !== undefined) return kind;
  if (incoming.headers.authorization === undefined) return incoming.query.get('X-Amz-Content-Sha256') ?? 'UNSIGNED-PAYLOAD';
  throw new S3Error('InvalidRequest', 'Missing required header for this request: x-amz-content-sha256');
}
