import { writeCondition } from '../core/conditions.ts';
import { readObjectDetails } from './object-details.ts';
import { checksumHeaders, newVersionId } from './object-headers.ts';
import type { ObjectCall, Operation } from './operation.ts';

/** S3's PutObject. `details` is the object's metadata. `body.calculate` sets the checksum algorithm for a client that sends no checksum. */
export const putObject: Operation<ObjectCall> = async (call) => {
  const { request, store, bucket, key } = call;
  const details = readObjectDetails(call, Date.now());
  const condition = writeCondition(request.headers);
  const { body } = request;
  body.calculate('CRC64NVME');
  const content = await store.writeBytes(body);
  const { checksum, md5: etag } = body;
  const version = await store.putObject({ bucket: bucket.name, key, content, etag, details: { ...details, checksum }, condition });
  return {
    headers: {
      etag: `"${version.etag}"`,
      ...checksumHeaders(checksum),
      'x-amz-version-id': newVersionId(bucket, version),
      'x-amz-object-size': `${content.size}`,
    },
  };
};
