import { parseCredential, parseTimestamp, wrongRegion } from './credential.ts';
import { type ExpectedScope, SIGNATURE_S_MAX, type Signature, SKEW_MS_MAX, unsupportedVersion } from './signature.ts';
import { SignatureError } from './signature-error.ts';

type Query = ReadonlyMap<string, string>;

const NAMES = ['Algorithm', 'Credential', 'Signature', 'Date', 'SignedHeaders', 'Expires'].map((name) => `X-Amz-${name}`);
const NAMES_OF_VERSION_2 = ['AWSAccessKeyId', 'Signature', 'Expires'];

export const isPresigned = (query: Query): boolean =>
  query.size > 0 && (NAMES.some((name) => query.has(name)) || NAMES_OF_VERSION_2.some((name) => query.has(name)));

/** Parses the signature in the query of a presigned URL, and checks its expiry. */
export function parsePresigned(query: Query, { service, region, nowMs }: ExpectedScope): Signature {
  if (NAMES_OF_VERSION_2.some((name) => query.has(name))) throw unsupportedVersion();
  const values = NAMES.map((name) => query.get(name) ?? '');
  const [algorithm, credentialText, signature, timestamp, signedHeaders, expires] = values as [
    string,
    string,
    string,
    string,
    string,
    string,
  ];
  if (values.includes(''))
    throw wrongQuery(
      'Query-string authentication version 4 requires the X-Amz-Algorithm, X-Amz-Credential, X-Amz-Signature, X-Amz-Date, ' +
        'X-Amz-SignedHeaders, and X-Amz-Expires parameters.',
    );
  if (algorithm === 'AWS4-ECDSA-P256-SHA256') throw wrongQuery('X-Amz-Algorithm only supports "AWS4-HMAC-SHA256"');
  if (algorithm !== 'AWS4-HMAC-SHA256') throw wrongQuery('X-Amz-Algorithm only supports "AWS4-HMAC-SHA256 and AWS4-ECDSA-P256-SHA256"');
  const credential = parseCredential(credentialText, service);
  if (typeof credential === 'string') throw wrongCredential(credential);
  if (query.has('X-Amz-Security-Token')) throw new SignatureError('InvalidToken');
  if (region !== undefined && credential.region !== region) throw wrongCredential(wrongRegion(credential.region, region));

  const signedAtMs = parseTimestamp(timestamp);
  if (signedAtMs === undefined) throw wrongQuery(`X-Amz-Date must be in the ISO8601 Long Format "yyyyMMdd'T'HHmmss'Z'"`);
  const date = timestamp.slice(0, 8);
  if (date !== credential.date)
    throw wrongQuery(`Invalid credential date "${credential.date}". This date is not the same as X-Amz-Date: "${date}".`);
  checkExpiry(signedAtMs, expires, nowMs);
  return { ...credential, timestamp, signedHeaders: signedHeaders.toLowerCase().split(';'), signature };
}

function checkExpiry(signedAtMs: number, expires: string, nowMs: number): void {
  if (!/^[+-]?\d+$/.test(expires)) throw wrongQuery('X-Amz-Expires should be a number');
  const seconds = Number(expires);
  if (seconds < 0) throw wrongQuery('X-Amz-Expires must be non-negative');
  if (seconds > SIGNATURE_S_MAX)
    throw wrongQuery(
      'X-Amz-Expires must be less than a week (in seconds); that is, the given X-Amz-Expires must be less than 604800 seconds',
    );
  if (signedAtMs - nowMs > SKEW_MS_MAX) throw new SignatureError('AccessDenied', 'Request is not valid yet.');
  const endsAtMs = signedAtMs + seconds * 1000;
  if (endsAtMs >= nowMs) return;
  throw new SignatureError('AccessDenied', 'Request has expired.', {
    ServerTime: new Date(nowMs).toISOString(),
    'X-Amz-Expires': expires,
    Expires: new Date(endsAtMs).toISOString(),
  });
}

const wrongQuery = (problem: string): SignatureError => new SignatureError('AuthorizationQueryParametersError', problem);
const wrongCredential = (problem: string): SignatureError => wrongQuery(`Error parsing the X-Amz-Credential parameter; ${problem}`);
