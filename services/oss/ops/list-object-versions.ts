import { parsePageSize } from '../core/page-size.ts';
import { xmlDocument, xmlGroup, xmlText } from '../core/xml.ts';
import { S3Error } from '../error.ts';
import type { ObjectVersion } from '../store-contract.ts';
import type { BucketCall, Operation } from './operation.ts';
import { isoSeconds, keyEncoder, ownerXml, prefixesXml } from './response-xml.ts';

/** S3's ListObjectVersions: one page of a bucket's object versions and delete markers. */
export const listObjectVersions: Operation<BucketCall> = async ({ request, store, bucket }) => {
  const { query } = request;
  const encode = keyEncoder(query.get('encoding-type'));
  const maxKeys = query.get('max-keys');
  if (maxKeys?.startsWith('-')) {
    throw new S3Error('InvalidArgument', 'max-keys cannot be negative', { ArgumentName: 'maxKeys', ArgumentValue: maxKeys });
  }
  const max = parsePageSize('max-keys', maxKeys);
  const [prefix, delimiter] = [query.get('prefix') ?? '', query.get('delimiter') ?? ''];
  const [marker, versionMarker] = [query.get('key-marker') ?? '', query.get('version-id-marker') ?? ''];
  if (versionMarker && !marker) {
    throw new S3Error('InvalidArgument', 'A version-id marker cannot be specified without a key marker.', {
      ArgumentName: 'version-id-marker',
      ArgumentValue: versionMarker,
    });
  }
  const page = await store.listVersions(bucket.name, {
    prefix,
    delimiter,
    after: marker || undefined,
    afterVersion: versionMarker || undefined,
    max,
  });
  return {
    body: xmlDocument(
      'ListVersionsResult',
      xmlText('Name', bucket.name),
      xmlText('Prefix', encode(prefix)),
      xmlText('KeyMarker', encode(marker)),
      xmlText('VersionIdMarker', versionMarker),
      xmlText('MaxKeys', max),
      delimiter ? xmlText('Delimiter', encode(delimiter)) : '',
      xmlText('EncodingType', query.get('encoding-type')),
      xmlText('IsTruncated', page.next !== undefined),
      page.next ? xmlText('NextKeyMarker', encode(page.next.key)) + xmlText('NextVersionIdMarker', page.next.versionId) : '',
      ...page.versions.map((version) => versionXml(version, encode(version.key), bucket.owner)),
      prefixesXml(page.prefixes, encode),
    ),
  };
};

function versionXml(version: ObjectVersion, key: string, owner: string): string {
  const { checksum } = version.details;
  const common = [
    xmlText('Key', key),
    xmlText('VersionId', version.versionId),
    xmlText('IsLatest', version.isLatest),
    xmlText('LastModified', isoSeconds(version.modifiedAtMs)),
    ownerXml(owner),
  ];
  if (version.isDeleteMarker) return xmlGroup('DeleteMarker', ...common);
  return xmlGroup(
    'Version',
    ...common,
    xmlText('ETag', `"${version.etag}"`),
    checksum ? xmlText('ChecksumAlgorithm', checksum.algorithm) + xmlText('ChecksumType', checksum.type) : '',
    xmlText('Size', version.content.size),
    xmlText('StorageClass', 'STANDARD'),
  );
}
