import { DEFAULT_CHECKSUM, uploadChecksum } from '../core/complete-upload.ts';
import { parsePartNumber } from '../core/part-number.ts';
import { S3Error } from '../error.ts';
import { createHasher } from '../http/checksums.ts';
import type { Body } from '../http/request.ts';
import type { Checksum, ChecksumAlgorithm } from '../store-contract.ts';
import { checksumHeaders } from './object-headers.ts';
import type { ObjectCall, Operation } from './operation.ts';

/** S3's UploadPart: stores one part of a multipart upload. The part's checksum, in the upload's algorithm, is computed while the body is read. */
export const putPart: Operation<ObjectCall> = async ({ request, store, bucket, key }) => {
  const { query, body } = request;
  const number = parsePartNumber(query.get('partNumber') ?? '');
  const upload = await store.upload(bucket.name, key, query.get('uploadId')!);
  const expected = uploadChecksum(upload.details);
  checkAlgorithm(body, expected?.algorithm, expected?.type === 'COMPOSITE');

  const { algorithm } = expected ?? DEFAULT_CHECKSUM;
  body.calculate(algorithm);
  const hashingBody = body.checksumAlgorithm === algorithm ? undefined : new HashingBody(body, algorithm);
  const content = await store.writeBytes(hashingBody ?? body, { isPart: true });
  const checksum = hashingBody ? hashingBody.checksum : body.checksum;
  const part = await store.putPart(upload, { number, etag: body.md5, content, ...(checksum ? { checksum } : {}) });
  const { 'x-amz-checksum-type': _, ...headers } = checksumHeaders(body.checksum);
  return { headers: { etag: `"${part.etag}"`, ...headers } };
};

/** A composite checksum is built from the clients' part checksums, so each part must come with one. */
function checkAlgorithm({ checksumAlgorithm: actual }: Body, expected: ChecksumAlgorithm | undefined, isRequired: boolean): void {
  if (!expected || actual === expected || (!actual && !isRequired)) return;
  throw new S3Error(
    'InvalidRequest',
    `Checksum Type mismatch occurred, expected checksum Type: ${expected}, actual checksum Type: ${actual ?? 'null'}`,
  );
}

/** Wraps a body to compute a second checksum, besides the one that the client sends. */
class HashingBody implements AsyncIterable<Buffer> {
  checksum: Checksum | undefined;
  readonly #body: Body;
  readonly #algorithm: ChecksumAlgorithm;

  constructor(body: Body, algorithm: ChecksumAlgorithm) {
    this.#body = body;
    this.#algorithm = algorithm;
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<Buffer, void> {
    const hasher = await createHasher(this.#algorithm);
    for await (const piece of this.#body) {
      hasher.update(piece);
      yield piece;
    }
    this.checksum = { algorithm: this.#algorithm, value: hasher.digest().toString('base64'), type: 'FULL_OBJECT' };
  }
}
