/** Reads one version of an object as it is stored, and never bytes of another. */
import { createHash } from 'node:crypto';
import type { Bucket } from './bucket.ts';
import { protocolFailure } from './failures.ts';
import type { HttpResponse } from './http-client.ts';
import { type ListedObject, withoutQuotes } from './list-objects.ts';

export interface ObjectRange {
  key: string;
  version: string;
  offset: number;
  length: number;
}

/** The second word identifies the content. An ETag need not be a hash of the bytes, so it counts only together with the object's address. */
export function versionOf({ address: { root, prefix } }: Bucket, { key, size, etag }: ListedObject): string {
  const content = createHash('sha256').update(JSON.stringify([root, prefix + key, etag]));
  return `${size} ${content.digest('base64url').slice(0, 22)} ${etag}`;
}

/** @returns undefined if the bucket does not have this version any more */
export async function readRange(bucket: Bucket, { key, version, offset, length }: ObjectRange): Promise<Buffer | undefined> {
  const [, digits, etag = ''] = /^(\d+) \S+ (.*)$/s.exec(version) ?? [];
  const size = Number(digits);
  if (versionOf(bucket, { key, size, etag }) !== version) return undefined;
  const end = Math.min(offset + length, size);
  if (offset >= end) return Buffer.alloc(0);
  const range = `${offset}-${end - 1}`;
  const get = (headers: Record<string, string> = {}): Promise<HttpResponse> =>
    bucket.send({
      method: 'GET',
      key,
      headers: { 'if-match': `"${etag}"`, range: `bytes=${range}`, ...headers },
      expected: [404, 412, 416],
    });
  // Not every server honours If-Match and Range.
  const hasVersion = ({ status, headers }: HttpResponse): boolean => status < 400 && withoutQuotes(headers.etag ?? '') === etag;
  const hasRange = ({ headers, body }: HttpResponse): boolean =>
    (headers['content-range'] ?? `bytes 0-${body.length - 1}/${body.length}`) === `bytes ${range}/${size}` && body.length === end - offset;

  // Without this header, Google's service decompresses an object that has `Content-Encoding: gzip`.
  const encoded = await get({ 'accept-encoding': 'gzip' });
  if (hasVersion(encoded) && hasRange(encoded) && !mayBeCompressedInTransit(encoded)) return encoded.body;
  // With it, a proxy may compress any object.
  const plain = await get();
  if (!hasVersion(plain)) return undefined;
  if (!hasRange(plain)) throw protocolFailure(bucket.address, `sent other bytes of ${key} than were asked for`);
  return plain.body;
}

/** Compression can leave the length of a range unchanged. A gzip stream ends with the length of its content, in four bytes. */
const mayBeCompressedInTransit = ({ headers, body }: HttpResponse): boolean =>
  headers['content-encoding'] === 'gzip' &&
  headers['x-goog-stored-content-encoding'] !== 'gzip' &&
  body.length >= 4 &&
  body.readUInt32LE(body.length - 4) === body.length;
