/** Reads one version of an object, and never bytes of another. */
import { createHash } from 'node:crypto';
import type { Bucket } from './bucket.ts';
import { protocolFailure } from './failures.ts';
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
  const { status, headers, body } = await bucket.send({
    method: 'GET',
    key,
    headers: { 'if-match': `"${etag}"`, range: `bytes=${range}` },
    expected: [404, 412, 416],
  });
  // Not every server honours If-Match and Range.
  if (status >= 400 || withoutQuotes(headers.etag ?? '') !== etag) return undefined;
  const sent = headers['content-range'] ?? `bytes 0-${body.length - 1}/${body.length}`;
  if (sent !== `bytes ${range}/${size}` || body.length !== end - offset)
    throw protocolFailure(bucket.address, `sent other bytes of ${key} than were asked for`);
  return body;
}
