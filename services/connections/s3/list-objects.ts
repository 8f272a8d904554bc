import { unescape as percentDecode } from 'node:querystring';
import { z } from 'zod';
import type { Bucket } from './bucket.ts';
import { protocolFailure } from './failures.ts';
import { parseXml } from './parse-xml.ts';

export interface ListedObject {
  /** Relative to the connection's prefix. */
  key: string;
  size: number;
  etag: string;
}

export interface ListedPage {
  objects: ListedObject[];
  /** The continuation token. Absent on the last page. */
  next: string | undefined;
}

const pageSchema = z.object({
  ListBucketResult: z.object({
    Contents: z
      .array(z.object({ Key: z.string(), Size: z.string().regex(/^\d{1,15}$/), ETag: z.string().max(200).default('') }))
      .default([]),
    IsTruncated: z.enum(['true', 'false']),
    NextContinuationToken: z.string().optional(),
    EncodingType: z.string().optional(),
  }),
});

export const withoutQuotes = (etag: string): string => etag.replaceAll('"', '');

export async function listPage(bucket: Bucket, prefix: string, token?: string): Promise<ListedPage> {
  const { address } = bucket;
  const query = {
    'list-type': '2',
    'encoding-type': 'url',
    'max-keys': '1000',
    prefix: bucket.fullKey(prefix),
    ...(token && { 'continuation-token': token }),
  };
  const page = parseXml(address, (await bucket.send({ method: 'GET', query })).body, pageSchema).ListBucketResult;
  const next = page.IsTruncated === 'true' ? (page.NextContinuationToken ?? '') : undefined;
  if (next === '' || (next && next === token)) throw protocolFailure(address, 'does not continue its listing');
  const objects = page.Contents.flatMap(({ Key, Size, ETag }) => {
    const key = page.EncodingType === 'url' ? percentDecode(Key.replaceAll('+', ' ')) : Key;
    if (ETag === '' && Size !== '0') throw protocolFailure(address, 'lists objects without ETags');
    return key.startsWith(query.prefix) ? { key: key.slice(address.prefix.length), size: Number(Size), etag: withoutQuotes(ETag) } : [];
  });
  return { objects, next };
}

export async function listKeys(bucket: Bucket, prefix: string): Promise<string[]> {
  const keys: string[] = [];
  let token: string | undefined;
  do {
    const { objects, next } = await listPage(bucket, prefix, token);
    keys.push(...objects.map(({ key }) => key));
    token = next;
  } while (token !== undefined);
  return keys;
}
