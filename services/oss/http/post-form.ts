import type { IncomingMessage } from 'node:http';
import {
  checkSignedText,
  type KeyHolder,
  parseCredential,
  parseTimestamp,
  SIGNATURE_S_MAX,
  wrongRegion,
} from '../../access-keys/client.ts';
import { parseChecksumHeaders } from '../core/checksum-headers.ts';
import { checkForm, parseFormPolicy, policyExpired, type SizeRange } from '../core/form-policy.ts';
import { invalidArgument, S3Error } from '../core/s3-error.ts';
import { parseObjectTags } from '../core/tags.ts';
import type { AuthenticateOptions } from './authenticate.ts';
import { createBody } from './body.ts';
import { readFormData } from './form-data.ts';
import { checkKeyLength } from './incoming.ts';
import { uploadSize } from './payload.ts';
import { readXml } from './read-xml.ts';
import type { Incoming, S3Request } from './request.ts';
import { rethrowAsS3Error, SIGNED_SERVICE } from './signatures.ts';
import { withHeaders } from './with-headers.ts';

const AUTH_FIELDS = ['policy', 'x-amz-algorithm', 'x-amz-credential', 'x-amz-date', 'x-amz-signature'];
/** Fields that don't become headers: those consumed here, and headers that only the browser may set. */
const NON_HEADER_FIELDS = ['key', 'policy', 'tagging', 'host', 'origin', 'referer', 'user-agent'];
/** Upper limit for the age of a form's signature, whatever expiry its policy states. */
const SIGNED_MS_MAX = SIGNATURE_S_MAX * 1000;

export const isPostForm = ({ method, bucket, key, query }: Incoming): boolean =>
  method === 'POST' && bucket !== undefined && key === undefined && !query.has('delete');

/** Converts a browser form upload (S3's POST Object) to a PutObject request: the fields become headers. */
export async function readPostForm(incoming: Incoming, options: AuthenticateOptions): Promise<S3Request> {
  const contentType = incoming.headers['content-type'] ?? '';
  if (!/^multipart\/form-data\b/i.test(contentType))
    throw new S3Error('PreconditionFailed', undefined, { Condition: 'Bucket POST must be of the enclosure-type multipart/form-data' });
  uploadSize(incoming.headers);
  const { fields, file, fileName } = await readFormData(incoming.message.iterator({ destroyOnReturn: false }), contentType);
  const keyTemplate = fields.get('key');
  if (!keyTemplate) throw missingField('key');
  const key = keyTemplate.replaceAll(/\$\{filename\}/g, () => fileName);
  checkKeyLength(key);
  fields.set('key', key);
  const signer = await authenticateForm(fields, options);
  const sizes = signer && checkForm(parseFormPolicy(fields.get('policy')!), fields, incoming.bucket!, options.nowMs);

  const tagging = fields.get('tagging');
  if (tagging) fields.set('x-amz-tagging', String(new URLSearchParams(parseObjectTags(readXml(tagging)))));
  const request = withHeaders(
    withoutHeaders(incoming),
    [...fields].filter(([name]) => !NON_HEADER_FIELDS.includes(name)),
  );
  const body = createBody(sizes ? inRange(file, sizes) : file, { checksum: parseChecksumHeaders(request.headers) });
  return { ...request, key, caller: signer, body };
}

/** Drops most of the browser's headers, because they describe the form and not the object. */
function withoutHeaders(incoming: Incoming): Incoming {
  const { host, origin, referer, 'user-agent': userAgent } = incoming.headers;
  const message: IncomingMessage = Object.create(incoming.message, { rawHeaders: { value: [] } });
  return { ...incoming, message, headers: { host, origin, referer, 'user-agent': userAgent } };
}

/** Verifies a form's signature, which covers its policy (what the form may do). @returns undefined for an anonymous form */
async function authenticateForm(
  fields: ReadonlyMap<string, string>,
  { findKey, region, nowMs }: AuthenticateOptions,
): Promise<KeyHolder | undefined> {
  if (!AUTH_FIELDS.some((name) => fields.has(name))) return undefined;
  const absent = AUTH_FIELDS.find((name) => !fields.has(name));
  if (absent !== undefined) throw missingField(absent);
  const [policy, algorithm, credentialText, timestamp, signature] = AUTH_FIELDS.map((name) => fields.get(name)!) as [
    string,
    string,
    string,
    string,
    string,
  ];
  if (algorithm !== 'AWS4-HMAC-SHA256') throw invalidArgument('Only AWS4-HMAC-SHA256 is supported', 'X-Amz-Algorithm', algorithm);
  const signedAtMs = parseTimestamp(timestamp);
  if (signedAtMs === undefined) throw invalidArgument('X-Amz-Date must be formated via ISO8601 Long format', 'X-Amz-Date', timestamp);
  if (nowMs - signedAtMs > SIGNED_MS_MAX) throw policyExpired();
  const credential = parseCredential(credentialText, SIGNED_SERVICE);
  if (typeof credential === 'string') throw invalidArgument(credential, 'x-amz-credential', credentialText);
  if (credential.region !== region) throw invalidArgument(wrongRegion(credential.region, region), 'x-amz-credential', credentialText);

  return checkSignedText(policy, { credential, signature, findKey }).catch(rethrowAsS3Error);
}

async function* inRange(file: AsyncIterable<Buffer>, { min, max }: SizeRange): AsyncGenerator<Buffer, void> {
  let size = 0;
  for await (const bytes of file) {
    size += bytes.length;
    if (size > max) throw new S3Error('EntityTooLarge', undefined, { ProposedSize: String(size), MaxSizeAllowed: String(max) });
    yield bytes;
  }
  if (size < min) throw new S3Error('EntityTooSmall', undefined, { ProposedSize: String(size), MinSizeAllowed: String(min) });
}

const missingField = (field: string): S3Error =>
  invalidArgument(
    `Bucket POST must contain a field named '${field}'.  If it is specified, please check the order of the fields.`,
    field,
    '',
  );
