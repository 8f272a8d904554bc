import { parsePageSize } from '../core/page-size.ts';
import { xmlDocument, xmlGroup, xmlText } from '../core/xml.ts';
import { S3Error } from '../error.ts';
import type { ObjectVersion } from '../store-contract.ts';
import { findVersion } from './find-version.ts';
import type { ObjectCall, Operation } from './operation.ts';
import { checksumXml } from './response-xml.ts';

type Attribute = (version: ObjectVersion, call: ObjectCall) => string;

const ATTRIBUTES: Readonly<Record<string, Attribute>> = {
  ETag: ({ etag }) => xmlText('ETag', etag),
  Checksum: ({ details }) => (details.checksum ? xmlGroup('Checksum', checksumXml(details.checksum)) : ''),
  ObjectParts: partsXml,
  StorageClass: () => xmlText('StorageClass', 'STANDARD'),
  ObjectSize: ({ content }) => xmlText('ObjectSize', content.size),
};

/** S3's GetObjectAttributes. A version's `details` are its metadata, such as its checksum and the parts of its multipart upload. */
export const getObjectAttributes: Operation<ObjectCall> = async (call) => {
  const { request, store, bucket, key } = call;
  const wanted = String(request.headers['x-amz-object-attributes'] ?? '')
    .split(',')
    .map((name) => name.trim())
    .filter((name) => name !== '');
  if (wanted.length === 0) {
    throw new S3Error(
      'InvalidRequest',
      'The x-amz-object-attributes header specifying the attributes to be retrieved is either missing or empty',
    );
  }
  const unknown = wanted.find((name) => !Object.hasOwn(ATTRIBUTES, name));
  if (unknown !== undefined) {
    throw new S3Error('InvalidArgument', 'Invalid attribute name specified.', {
      ArgumentName: 'x-amz-object-attributes',
      ArgumentValue: unknown,
    });
  }
  const version = await findVersion(store, bucket, key, request.query.get('versionId')).catch((error) => {
    // Unlike other operations, this one reports a delete marker as NoSuchKey.
    throw error instanceof S3Error && error.code === 'MethodNotAllowed' ? new S3Error('NoSuchKey', undefined, { Key: key }) : error;
  });
  return {
    headers: {
      'last-modified': new Date(version.modifiedAtMs).toUTCString(),
      'x-amz-version-id': bucket.versioning === 'off' ? undefined : version.versionId,
    },
    body: xmlDocument('GetObjectAttributesResponse', ...wanted.map((name) => ATTRIBUTES[name]!(version, call))),
  };
};

function partsXml({ details }: ObjectVersion, { request }: ObjectCall): string {
  const { parts, checksum } = details;
  if (!parts) return '';
  const max = parsePageSize('x-amz-max-parts', request.headers['x-amz-max-parts'] as string | undefined);
  const after = Number(request.headers['x-amz-part-number-marker'] ?? 0);
  const rest = parts.filter(({ number }) => number > after);
  const page = rest.slice(0, max);
  return xmlGroup(
    'ObjectParts',
    xmlText('PartsCount', parts.length),
    xmlText('PartNumberMarker', after),
    xmlText('NextPartNumberMarker', page.at(-1)?.number ?? 0),
    xmlText('MaxParts', max),
    xmlText('IsTruncated', rest.length > page.length),
    ...page.map((part) =>
      xmlGroup(
        'Part',
        xmlText('PartNumber', part.number),
        xmlText('Size', part.size),
        checksum ? xmlText(`Checksum${checksum.algorithm}`, part.checksum) : '',
      ),
    ),
  );
}
