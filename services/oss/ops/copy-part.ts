import { createHash } from 'node:crypto';
import { DEFAULT_CHECKSUM, uploadChecksum } from '../core/complete-upload.ts';
import { parsePartNumber } from '../core/part-number.ts';
import { parseCopyRange } from '../core/ranges.ts';
import { xmlDocument, xmlText } from '../core/xml.ts';
import { createHasher } from '../http/checksums.ts';
import type { Checksum } from '../store-contract.ts';
import { findSource } from './copy-source.ts';
import type { ObjectCall, Operation } from './operation.ts';
import { isoSeconds } from './response-xml.ts';

/** S3's UploadPartCopy. Reads and rewrites the bytes, because the part needs its own checksums. */
export const copyPart: Operation<ObjectCall> = async (call) => {
  const { request, store, bucket, key } = call;
  const number = parsePartNumber(request.query.get('partNumber') ?? '');
  const { version, headers } = await findSource(call);
  const upload = await store.upload(bucket.name, key, request.query.get('uploadId')!);
  const { size } = version.content;
  const header = request.headers['x-amz-copy-source-range'] as string | undefined;
  const { start, end } = header ? parseCopyRange(header, size) : { start: 0, end: size };

  const expected = uploadChecksum(upload.details);
  const { algorithm } = expected ?? DEFAULT_CHECKSUM;
  const [md5, hasher] = [createHash('md5'), await createHasher(algorithm)];
  const source = start === end ? Buffer.alloc(0) : await store.readBytes(version.content, start, end);
  async function* hashed(): AsyncGenerator<Buffer> {
    for await (const piece of Buffer.isBuffer(source) ? [source] : source) {
      md5.update(piece);
      hasher.update(piece);
      yield piece;
    }
  }
  const content = await store.writeBytes(hashed(), { isPart: true });
  const checksum: Checksum = { algorithm, value: hasher.digest().toString('base64'), type: 'FULL_OBJECT' };
  const part = await store.putPart(upload, { number, etag: md5.digest('hex'), content, checksum });
  return {
    headers,
    body: xmlDocument(
      'CopyPartResult',
      xmlText('LastModified', isoSeconds(part.modifiedAtMs)),
      xmlText('ETag', `"${part.etag}"`),
      expected ? xmlText(`Checksum${algorithm}`, checksum.value) : '',
    ),
  };
};
