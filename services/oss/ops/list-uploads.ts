import { uploadChecksum } from '../core/complete-upload.ts';
import { parsePageSize } from '../core/page-size.ts';
import { xmlDocument, xmlGroup, xmlText } from '../core/xml.ts';
import type { Upload } from '../store-contract.ts';
import type { BucketCall, Operation } from './operation.ts';
import { isoSeconds, keyEncoder, ownerXml, prefixesXml } from './response-xml.ts';

/** S3's ListMultipartUploads: one page of a bucket's unfinished uploads. `encode` escapes keys as `encoding-type` requests. */
export const listUploads: Operation<BucketCall> = async ({ request, store, bucket }) => {
  const { query } = request;
  const encode = keyEncoder(query.get('encoding-type'));
  const max = parsePageSize('max-uploads', query.get('max-uploads'));
  const [prefix, delimiter] = [query.get('prefix') ?? '', query.get('delimiter') ?? ''];
  const keyMarker = query.get('key-marker') ?? '';
  // The upload id marker is ignored without a key marker.
  const idMarker = keyMarker ? (query.get('upload-id-marker') ?? '') : '';
  const page = await store.uploads(bucket.name, { prefix, delimiter, after: keyMarker || undefined, afterId: idMarker || undefined, max });
  return {
    body: xmlDocument(
      'ListMultipartUploadsResult',
      xmlText('Bucket', bucket.name),
      xmlText('KeyMarker', encode(keyMarker)),
      xmlText('UploadIdMarker', idMarker),
      page.next ? xmlText('NextKeyMarker', encode(page.next.key)) + xmlText('NextUploadIdMarker', page.next.id) : '',
      xmlText('Prefix', encode(prefix)),
      delimiter ? xmlText('Delimiter', encode(delimiter)) : '',
      xmlText('EncodingType', query.get('encoding-type')),
      xmlText('MaxUploads', max),
      xmlText('IsTruncated', page.next !== undefined),
      ...page.uploads.map((upload) => uploadXml(upload, encode(upload.key), bucket.owner)),
      prefixesXml(page.prefixes, encode),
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
