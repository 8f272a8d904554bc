import { formatTimestamp, parseCredential, parseTimestamp, wrongRegion } from './credential.ts';
import { type ExpectedScope, type Signature, SKEW_MS_MAX, unsupportedVersion } from './signature.ts';
import { SignatureError } from './signature-error.ts';

type Headers = Readonly<Record<string, string | string[] | undefined>>;

/** Parses the Authorization header: `AWS4-HMAC-SHA256 Credential=…, SignedHeaders=…, Signature=…` */
export function parseAuthorization(headers: Headers, { service, region, nowMs }: ExpectedScope): Signature {
  const timestamp = timestampOf(headers, nowMs);
  const text = String(headers.authorization);
  const space = text.indexOf(' ');
  if (space < 0)
    throw new SignatureError(
      'InvalidArgument',
      "Authorization header is invalid -- one and only one ' ' (space) required.",
      argument(text),
    );
  const kind = text.slice(0, space);
  if (kind === 'AWS') throw unsupportedVersion();
  if (kind !== 'AWS4-HMAC-SHA256') throw new SignatureError('InvalidArgument', 'Unsupported Authorization Type', argument(kind));

  const components = text
    .slice(space + 1)
    .replaceAll(' ', '')
    .split(',');
  if (components.length !== 3)
    throw malformed('the authorization header requires three components: Credential, SignedHeaders, and Signature.');
  const [credentialText, signedHeaders, signature] = ['Credential', 'SignedHeaders', 'Signature'].map((name, index) =>
    componentValue(components[index]!, name),
  ) as [string, string, string];
  const credential = parseCredential(credentialText, service);
  if (typeof credential === 'string') throw malformed(credential);
  if (region !== undefined && credential.region !== region) throw malformed(wrongRegion(credential.region, region), { Region: region });
  if (!timestamp.startsWith(credential.date))
    throw malformed('The authorization header is malformed; Invalid credential date. Date is not the same as X-Amz-Date.');
  return { ...credential, timestamp, signedHeaders: signedHeaders.toLowerCase().split(';'), signature };
}

function timestampOf(headers: Headers, nowMs: number): string {
  const text = String(headers['x-amz-date'] || headers.date || '');
  const ms = parseTimestamp(text);
  if (ms !== undefined) return checkSkew(text, ms, nowMs);
  const httpDateMs = headers['x-amz-date'] ? Number.NaN : Date.parse(text);
  if (Number.isNaN(httpDateMs)) throw new SignatureError('AccessDenied', 'AWS authentication requires a valid Date or x-amz-date header.');
  return checkSkew(formatTimestamp(httpDateMs), httpDateMs, nowMs);
}

function checkSkew(timestamp: string, ms: number, nowMs: number): string {
  if (Math.abs(ms - nowMs) <= SKEW_MS_MAX) return timestamp;
  throw new SignatureError('RequestTimeTooSkewed', undefined, {
    RequestTime: timestamp,
    ServerTime: new Date(nowMs).toISOString(),
    MaxAllowedSkewMilliseconds: String(SKEW_MS_MAX),
  });
}

function componentValue(component: string, name: string): string {
  const [key, value, ...rest] = component.split('=');
  if (value === undefined || rest.length > 0) throw malformed(`the authorization component ${JSON.stringify(component)} is malformed.`);
  if (key !== name) throw malformed(`missing ${name}.`);
  return value;
}

const malformed = (problem: string, details?: Record<string, string>): SignatureError =>
  new SignatureError('AuthorizationHeaderMalformed', `The authorization header is malformed; ${problem}`, details);

const argument = (value: string): Record<string, string> => ({ ArgumentName: 'Authorization', ArgumentValue: value });
