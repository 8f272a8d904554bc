import type { IncomingHttpHeaders, IncomingMessage } from 'node:http';
import { S3Error } from '../core/s3-error.ts';
import type { Incoming } from './request.ts';

type Texts = Iterable<readonly [name: string, text: string]>;

/** Adds headers that came in form fields or the query string. They go into `rawHeaders` too, from which object metadata is read. */
export function withHeaders(incoming: Incoming, texts: Texts): Incoming {
  const headers: IncomingHttpHeaders = { ...incoming.headers };
  const rawHeaders = [...incoming.message.rawHeaders];
  for (const [name, text] of texts) {
    const value = (headers[name] = headerValue(name, text));
    rawHeaders.push(name, value);
  }
  const message: IncomingMessage = Object.create(incoming.message, { rawHeaders: { value: rawHeaders } });
  return { ...incoming, message, headers };
}

/** Encodes a value as Node holds headers (Latin-1). Rejects control characters: a stored line break would make the object unreadable. */
function headerValue(name: string, text: string): string {
  const value = Buffer.from(text, 'utf8').toString('latin1');
  if (/^[\w.!#$%&'*+^`|~-]+$/.test(name) && /^[\t\x20-\x7e\x80-\xff]*$/.test(value)) return value;
  throw new S3Error('InvalidArgument', 'Names and values of metadata must not have control characters', {
    ArgumentName: name,
    ArgumentValue: text,
  });
}

/** Headers that a presigned URL may carry in its query. Checksums are excluded: some clients sign the checksum of an empty body. */
const IN_QUERY = /^x-amz-(meta-.+|tagging|object-lock-.+|website-redirect-location)$/;

/** Turns query parameters into headers. Signing libraries move headers into a presigned URL, so that whoever uses it need not send them. */
export function withHeadersOfQuery(incoming: Incoming): Incoming {
  const texts = [...incoming.query]
    .map(([name, text]) => [name.toLowerCase(), text] as const)
    .filter(([name]) => IN_QUERY.test(name) && incoming.headers[name] === undefined);
  return texts.length > 0 ? withHeaders(incoming, texts) : incoming;
}
