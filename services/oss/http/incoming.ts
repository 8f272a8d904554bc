import type { IncomingMessage } from 'node:http';
import { S3Error } from '../error.ts';
import type { Incoming } from './request.ts';

const KEY_BYTES_MAX = 1024;
const WEBSITE = '.website';
export const NO_QUERY: ReadonlyMap<string, string> = new Map();

/**
 * Parses a request's URL: `/bucket/key`, or `/key` at the host `bucket.<domain>`, or `bucket.website.<domain>` for the bucket's website. Everything
 * after the bucket is the key, verbatim: slashes, dots and plus signs in it are not interpreted.
 */
export function parseIncoming(message: IncomingMessage, id: string, domains: readonly string[]): Incoming {
  const url = message.url!;
  const questionMark = url.indexOf('?');
  const rawPath = questionMark < 0 ? url : url.slice(0, questionMark);
  const rawQuery = questionMark < 0 ? '' : url.slice(questionMark + 1);
  const incoming = { message, id, method: message.method!, headers: message.headers, rawPath, rawQuery, query: readQuery(rawQuery) };

  const ofHost = domains.length > 0 ? bucketOfHost(message.headers.host ?? '', domains) : undefined;
  if (ofHost !== undefined) {
    const isForWebsite = ofHost.endsWith(WEBSITE);
    const bucket = isForWebsite ? ofHost.slice(0, -WEBSITE.length) : ofHost;
    return { ...incoming, bucket, key: readKey(rawPath.slice(1)), isForWebsite };
  }
  const slash = rawPath.indexOf('/', 1);
  const bucket = decoded(slash < 0 ? rawPath.slice(1) : rawPath.slice(1, slash));
  if (slash < 0) return { ...incoming, bucket: bucket || undefined };
  return { ...incoming, bucket, key: readKey(rawPath.slice(slash + 1)) };
}

function bucketOfHost(host: string, domains: readonly string[]): string | undefined {
  const port = host.lastIndexOf(':');
  const name = (port < 0 ? host : host.slice(0, port)).toLowerCase();
  const domain = domains.find((each) => name.endsWith(each) && name[name.length - each.length - 1] === '.');
  return domain && name.slice(0, -domain.length - 1);
}

function readKey(raw: string): string | undefined {
  if (raw === '') return undefined;
  const key = decoded(raw);
  checkKeyLength(key);
  return key;
}

export function checkKeyLength(key: string): void {
  // A UTF-16 code unit takes at most three bytes in UTF-8, so short keys need no count.
  const size = key.length * 3 > KEY_BYTES_MAX ? Buffer.byteLength(key) : 0;
  if (size > KEY_BYTES_MAX) throw new S3Error('KeyTooLongError', undefined, { Size: `${size}`, MaxSizeAllowed: `${KEY_BYTES_MAX}` });
}

function readQuery(raw: string): ReadonlyMap<string, string> {
  if (raw === '') return NO_QUERY;
  const query = new Map<string, string>();
  for (const each of raw.split('&')) {
    const equals = each.indexOf('=');
    const name = queryText(equals < 0 ? each : each.slice(0, equals));
    if (name !== '' && !query.has(name)) query.set(name, equals < 0 ? '' : queryText(each.slice(equals + 1)));
  }
  return query;
}

const queryText = (raw: string): string => decoded(raw.includes('+') ? raw.replaceAll('+', ' ') : raw);

/** Node decodes the bytes of a URL as Latin-1, but clients mean UTF-8. */
function decoded(raw: string): string {
  if (/^[!-$&-~ ]*$/.test(raw)) return raw;
  try {
    return decodeURIComponent(raw.replace(/[\u0080-\u00ff]/g, (byte) => `%${byte.charCodeAt(0).toString(16)}`));
  } catch {
    throw new S3Error('InvalidURI');
  }
}
