import { parseChecksumAlgorithm, unsupportedAlgorithm } from '../core/checksum-headers.ts';
import type { UploadChecksum } from '../core/complete-upload.ts';
import { allowsChecksumType, type ChecksumType, defaultChecksumType } from '../core/part-checksums.ts';
import { xmlDocument, xmlText } from '../core/xml.ts';
import { S3Error } from '../error.ts';
import type { Incoming } from '../http/request.ts';
import { readObjectDetails } from './object-details.ts';
import type { ObjectCall, Operation } from './operation.ts';

/** S3's CreateMultipartUpload. The requested checksum algorithm is kept in `details.other`, which is opaque to the store. */
export const startUpload: Operation<ObjectCall> = async (call) => {
  const { request, store, bucket, key } = call;
  const checksum = readChecksum(request);
  const details = readObjectDetails(call, Date.now());
  const { id } = await store.startUpload({
    bucket: bucket.name,
    key,
    owner: request.caller?.accessKeyId ?? bucket.owner,
    details: checksum ? { ...details, other: { checksum } } : details,
  });
  return {
    headers: { 'x-amz-checksum-algorithm': checksum?.algorithm, 'x-amz-checksum-type': checksum?.type },
    body: xmlDocument('InitiateMultipartUploadResult', xmlText('Bucket', bucket.name), xmlText('Key', key), xmlText('UploadId', id)),
  };
};

function readChecksum({ headers }: Incoming): UploadChecksum | undefined {
  const name = headers['x-amz-checksum-algorithm'] as string | undefined;
  const algorithm = name ? parseChecksumAlgorithm(name) : undefined;
  if (name && !algorithm) throw unsupportedAlgorithm();
  const type = readChecksumType(headers['x-amz-checksum-type'] as string | undefined);
  if (!algorithm) {
    if (!type) return undefined;
    throw new S3Error('InvalidRequest', 'The x-amz-checksum-type header can only be used with the x-amz-checksum-algorithm header.');
  }
  if (type && !allowsChecksumType(algorithm, type)) {
    throw new S3Error('InvalidRequest', `The ${type} checksum type cannot be used with the ${algorithm.toLowerCase()} checksum algorithm.`);
  }
  return { algorithm, type: type ?? defaultChecksumType(algorithm) };
}

export function readChecksumType(text: string | undefined): ChecksumType | undefined {
  const type = text?.toUpperCase();
  if (!type) return undefined;
  if (type === 'FULL_OBJECT' || type === 'COMPOSITE') return type;
  throw new S3Error('InvalidRequest', 'Value for x-amz-checksum-type header is invalid.');
}
