import { uploadChecksum } from '../core/complete-upload.ts';
import { parseCount, parsePageSize } from '../core/page-size.ts';
import { xmlDocument, xmlGroup, xmlText } from '../core/xml.ts';
import type { ObjectCall, Operation } from './operation.ts';
import { isoSeconds, ownerXml } from './response-xml.ts';

/** S3's `ListParts`: one page of the parts that a multipart upload has so far. */
export const listParts: Operation<ObjectCall> = async ({ request, store, bucket, key }) => {
  const { query } = request;
  const max = parsePageSize('max-parts', query.get('max-parts'));
  const after = parseCount('part-number-marker', query.get('part-number-marker') || '0');
  const upload = await store.upload(bucket.name, key, query.get('uploadId')!);
  const checksum = uploadChecksum(upload.details);
  const found = await store.parts(upload, { after, max: max + 1 });
  const page = found.slice(0, max);
  return {
    body: xmlDocument(
      'ListPartsResult',
      xmlText('Bucket', bucket.name),
      xmlText('Key', key),
      xmlText('UploadId', upload.id),
      xmlText('ChecksumAlgorithm', checksum?.algorithm ?? 'null'),
      xmlText('ChecksumType', checksum?.type ?? 'null'),
      ownerXml(upload.owner, 'Initiator'),
      ownerXml(bucket.owner),
      xmlText('StorageClass', 'STANDARD'),
      xmlText('PartNumberMarker', after),
      xmlText('NextPartNumberMarker', page.at(-1)?.number ?? 0),
      xmlText('MaxParts', max),
      xmlText('IsTruncated', found.length > page.length),
      ...page.map((part) =>
        xmlGroup(
          'Part',
          xmlText('PartNumber', part.number),
          xmlText('LastModified', isoSeconds(part.modifiedAtMs)),
          xmlText('ETag', `"${part.etag}"`),
          xmlText('Size', part.content.size),
          checksum && part.checksum ? xmlText(`Checksum${part.checksum.algorithm}`, part.checksum.value) : '',
        ),
      ),
    ),
  };
};
