import type { IncomingMessage } from 'node:http';
import type { ChunkSigning } from './chunked-payload.ts';
import { parseAuthorization } from './core/authorization-header.ts';
import { canonicalRequest } from './core/canonical-request.ts';
import type { Credential } from './core/credential.ts';
import { isPresigned, parsePresigned } from './core/presigned-query.ts';
import type { ExpectedScope, Signature } from './core/signature.ts';
import { SignatureError } from './core/signature-error.ts';
import type { FindKey, KeyHolder } from './find-key.ts';
import { formatScope, isSameSignature, sha256, sign, signingKey } from './signing-key.ts';

/** An HTTP request, with the parts that a signature covers. */
export interface ReceivedRequest {
  readonly message: IncomingMessage;
  readonly method: string;
  /** As sent, still encoded. `rawQuery` has no question mark. */
  readonly rawPath: string;
  readonly rawQuery: string;
  readonly query: ReadonlyMap<string, string>;
}

export interface SignatureOptions extends ExpectedScope {
  readonly findKey: FindKey;
  /** The last line of the canonical request: the body's SHA-256 in hex, or the protocol's placeholder for it. Called only for a signed request. */
  payloadHash(): string;
}

export interface Signer {
  readonly holder: KeyHolder;
  /** State for verifying a body that is sent in signed chunks. */
  readonly signing: ChunkSigning;
}

/** Verifies a request's AWS Signature Version 4 (header or URL). Returns the signer; undefined if unsigned. Errors: SignatureError. */
export async function checkSignature(request: ReceivedRequest, options: SignatureOptions): Promise<Signer | undefined> {
  const signature = signatureOf(request, options);
  if (!signature) return undefined;
  const { secret, ...holder } = await find(signature.accessKeyId, options.findKey);
  checkSignedHeaders(request, signature);

  const { message, method, rawPath, rawQuery } = request;
  const canonical = canonicalRequest({
    method,
    rawPath,
    rawQuery,
    signedHeaders: signature.signedHeaders,
    header: headersOf(message),
    payloadHash: options.payloadHash(),
  });
  const key = signingKey(secret, signature);
  const context = `${signature.timestamp}\n${formatScope(signature)}`;
  const text = `AWS4-HMAC-SHA256\n${context}\n${sha256(canonical)}`;
  if (!isSameSignature(signature.signature, sign(key, text)))
    throw new SignatureError('SignatureDoesNotMatch', undefined, {
      AWSAccessKeyId: signature.accessKeyId,
      StringToSign: text,
      SignatureProvided: signature.signature,
      CanonicalRequest: canonical,
    });
  return { holder, signing: { key, context, signature: signature.signature } };
}

/** Verifies the signature of a whole text, such as the policy of a POST form, and returns the signer. Errors: SignatureError. */
export async function checkSignedText(
  text: string,
  { credential, signature, findKey }: { credential: Credential; signature: string; findKey: FindKey },
): Promise<KeyHolder> {
  const { secret, ...holder } = await find(credential.accessKeyId, findKey);
  if (isSameSignature(signature, sign(signingKey(secret, credential), text))) return holder;
  throw new SignatureError('SignatureDoesNotMatch', undefined, {
    AWSAccessKeyId: credential.accessKeyId,
    StringToSign: text,
    SignatureProvided: signature,
    StringToSignBytes: Buffer.from(text)
      .toString('hex')
      .replaceAll(/..(?=.)/g, '$& '),
  });
}

async function find(accessKeyId: string, findKey: FindKey): Promise<KeyHolder & { readonly secret: string }> {
  const found = await findKey(accessKeyId);
  if (!found) throw new SignatureError('InvalidAccessKeyId', undefined, { AWSAccessKeyId: accessKeyId });
  return found;
}

function signatureOf({ message: { headers }, query }: ReceivedRequest, expected: ExpectedScope): Signature | undefined {
  const inQuery = isPresigned(query);
  if (headers.authorization === undefined) return inQuery ? parsePresigned(query, expected) : undefined;
  if (inQuery)
    throw new SignatureError(
      'InvalidArgument',
      'Only one auth mechanism allowed; only the X-Amz-Algorithm query parameter, Signature query string parameter ' +
        'or the Authorization header should be specified',
      { ArgumentName: 'Authorization', ArgumentValue: headers.authorization },
    );
  return parseAuthorization(headers, expected);
}

/** Requires `host` and all `x-amz-*` headers to be signed. Otherwise a third party could change what a request does. */
function checkSignedHeaders({ message: { headers } }: ReceivedRequest, { signedHeaders }: Signature): void {
  const missing: string[] = [];
  for (const name in headers) if ((name === 'host' || name.startsWith('x-amz-')) && !signedHeaders.includes(name)) missing.push(name);
  if (missing.length === 0) return;
  throw new SignatureError('AccessDenied', 'There were headers present in the request which were not signed', {
    HeadersNotSigned: missing.join(', '),
  });
}

/** Node joins repeated headers with a comma and a space; the canonical request has no space. */
function headersOf(message: IncomingMessage): (name: string) => string | undefined {
  const { headers, rawHeaders } = message;
  if (rawHeaders.length === 2 * Object.keys(headers).length) return (name) => headers[name] as string | undefined;
  return (name) => message.headersDistinct[name]?.join(',');
}
