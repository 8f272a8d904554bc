import { uploadChecksum } from '../core/complete-upload.ts';
import { parsePageSize } from '../core/page-size.ts';
import { xmlDocument, xmlGroup, xmlText } from '../core/xml.ts';
import type { Upload } from '../store-contract.ts';
import type { BucketCall, Operation } from './operation.ts';
import { isoSeconds, keyWriter, ownerXml, prefixesXml } from './response-xml.ts';

export const listUploads: Operation<BucketCall> = async ({ request, store, bucket }) => {
  const { query } = request;
  const write = keyWriter(query.get('encoding-type'));
  const max = parsePageSize('max-uploads', query.get('max-uploads'));
  const [prefix, delimiter] = [query.get('prefix') ?? '', query.get('delimiter') ?? ''];
  const keyMarker = query.get('key-marker') ?? '';
  // The upload id marker is ignored without a key marker.
  const idMarker = keyMarker ? (query.get('upload-id-marker') ?? '') : '';
  const page = await store.uploads(bucket.name, {
    prefix,
    delimiter,
    after: keyMarker || undefined,
    afterId: idMarker || undefined,
    max,
  });
  return {
    body: xmlDocument(
      'ListMultipartUploadsResult',
      xmlText('Bucket', bucket.name),
      xmlText('KeyMarker', write(keyMarker)),
      xmlText('UploadIdMarker', idMarker),
      page.next ? xmlText('NextKeyMarker', write(page.next.key)) + xmlText('NextUploadIdMarker', page.next.id) : '',
      xmlText('Prefix', write(prefix)),
      delimiter ? xmlText('Delimiter', write(delimiter)) : '',
      xmlText('EncodingType', query.get('encoding-type')),
      xmlText('MaxUploads', max),
      xmlText('IsTruncated', page.next !== undefined),
      ...page.uploads.map((upload) => uploadXml(upload, write(upload.key), bucket.owner)),
      prefixesXml(page.prefixes, write),
    ),
  };
};

function uploadXml(upload: Upload, key: string, owner: string): string {
  const checksum = uploadChecksum(upload.details);
  return xmlGroup(
    'Upload',
    xmlText('Key', key),
    xmlText('UploadId', upload.id),
    ownerXml(upload.owner, 'Initiator'),
    ownerXml(owner),
    xmlText('StorageClass', 'STANDARD'),
    xmlText('Initiated', isoSeconds(upload.startedAtMs)),
    checksum ? xmlText('ChecksumAlgorithm', checksum.algorithm) + xmlText('ChecksumType', checksum.type) : '',
  );
}
