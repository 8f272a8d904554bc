import { parsePageSize } from '../core/page-size.ts';
import { urlEncoded, xmlDocument, xmlGroup, xmlText } from '../core/xml.ts';
import { S3Error } from '../error.ts';
import type { ObjectVersion } from '../store-contract.ts';
import type { BucketCall, Operation } from './operation.ts';
import { isoSeconds, keyEncoder, ownerXml, prefixesXml } from './response-xml.ts';

/** ListObjects version 1, which pages by key marker. */
export const listObjects: Operation<BucketCall> = async ({ request, store, bucket }) => {
  const { query } = request;
  const encode = keyEncoder(query.get('encoding-type'));
  const max = parsePageSize('max-keys', query.get('max-keys'));
  const [prefix, delimiter, marker] = [query.get('prefix') ?? '', query.get('delimiter') ?? '', query.get('marker') ?? ''];
  const page = await store.list(bucket.name, { prefix, delimiter, after: marker || undefined, max });
  return {
    body: xmlDocument(
      'ListBucketResult',
      xmlText('Name', bucket.name),
      xmlText('Prefix', encode(prefix) || undefined),
      xmlText('Marker', encode(marker) || undefined),
      xmlText('MaxKeys', max),
      xmlText('Delimiter', encode(delimiter) || undefined),
      xmlText('EncodingType', query.get('encoding-type')),
      xmlText('IsTruncated', page.next !== undefined),
      page.next === undefined ? '' : xmlText('NextMarker', encode(page.next)),
      ...page.objects.map((object) => objectXml(object, encode, bucket.owner)),
      prefixesXml(page.prefixes, encode),
    ),
  };
};

/** ListObjectsV2, which pages by continuation token. */
export const listObjectsV2: Operation<BucketCall> = async ({ request, store, bucket }) => {
  const { query } = request;
  if (query.get('list-type') !== '2') throw new S3Error('InvalidArgument');
  const encode = keyEncoder(query.get('encoding-type'));
  const max = parsePageSize('max-keys', query.get('max-keys'));
  const [prefix, delimiter, startAfter] = [query.get('prefix') ?? '', query.get('delimiter') ?? '', query.get('start-after') ?? ''];
  const token = query.get('continuation-token');
  const after = token ? later(readToken(token), startAfter) : startAfter;
  const page = await store.list(bucket.name, { prefix, delimiter, after: after || undefined, max });
  const owner = query.get('fetch-owner') === 'true' ? bucket.owner : undefined;
  return {
    body: xmlDocument(
      'ListBucketResult',
      xmlText('Name', bucket.name),
      xmlText('Prefix', encode(prefix) || undefined),
      xmlText('StartAfter', encode(startAfter) || undefined),
      xmlText('KeyCount', page.objects.length + page.prefixes.length),
      xmlText('MaxKeys', max),
      xmlText('Delimiter', encode(delimiter) || undefined),
      xmlText('EncodingType', query.get('encoding-type')),
      xmlText('IsTruncated', page.next !== undefined),
      xmlText('ContinuationToken', token || undefined),
      xmlText('NextContinuationToken', page.next === undefined ? undefined : urlEncoded(page.next)),
      ...page.objects.map((object) => objectXml(object, encode, owner)),
      prefixesXml(page.prefixes, encode),
    ),
  };
};

/** A token is the key or common prefix that the last page ended with. */
function readToken(token: string): string {
  try {
    return decodeURIComponent(token);
  } catch {
    throw new S3Error('InvalidArgument', 'The continuation token provided is incorrect', {
      ArgumentName: 'continuation-token',
      ArgumentValue: token,
    });
  }
}

const later = (a: string, b: string): string => (Buffer.compare(Buffer.from(a), Buffer.from(b)) < 0 ? b : a);

function objectXml(object: ObjectVersion, encode: (key: string) => string, owner: string | undefined): string {
  const { checksum } = object.details;
  return xmlGroup(
    'Contents',
    xmlText('Key', encode(object.key)),
    xmlText('LastModified', isoSeconds(object.modifiedAtMs)),
    xmlText('ETag', `"${object.etag}"`),
    checksum ? xmlText('ChecksumAlgorithm', checksum.algorithm) + xmlText('ChecksumType', checksum.type) : '',
    xmlText('Size', object.content.size),
    owner === undefined ? '' : ownerXml(owner),
    xmlText('StorageClass', 'STANDARD'),
  );
}
