import { createHash } from 'node:crypto';
import { checksumHeader, givenChecksum, isChecksum } from '../core/checksum-headers.ts';
import {
  chooseParts,
  DEFAULT_CHECKSUM,
  parseWantedParts,
  type UploadChecksum,
  uploadChecksum,
  type WantedPart,
} from '../core/complete-upload.ts';
import { writeCondition } from '../core/conditions.ts';
import { joinCrcs } from '../core/part-checksums.ts';
import { xmlDocument, xmlText } from '../core/xml.ts';
import { S3Error } from '../error.ts';
import { createHasher } from '../http/checksums.ts';
import { schemeOf } from '../http/scheme.ts';
import type { Checksum, ObjectVersion, Part } from '../store-contract.ts';
import { newVersionId } from './object-headers.ts';
import type { ObjectCall, Operation, S3Response } from './operation.ts';
import { readDocument } from './read-document.ts';
import { checksumXml } from './response-xml.ts';
import { readChecksumType } from './start-upload.ts';

/** S3's CompleteMultipartUpload. The object keeps its upload's id in `details.other` (data opaque to the store), to recognise a retry. */
export const completeUpload: Operation<ObjectCall> = async (call) => {
  const { request, store, bucket, key } = call;
  const id = request.query.get('uploadId')!;
  const wanted = parseWantedParts(await readDocument(request.body));
  try {
    return answerWith(call, await complete(call, id, wanted));
  } catch (error) {
    // Idempotent: a client that missed the response retries, perhaps while the first request is still running.
    const isGone = error instanceof S3Error && (error.code === 'NoSuchUpload' || error.code === 'InvalidPart');
    const version = isGone ? await store.find(bucket.name, key) : undefined;
    if (version?.details.other?.uploadId === id) return answerWith(call, version);
    throw error;
  }
};

async function complete({ request, store, bucket, key }: ObjectCall, id: string, wanted: readonly WantedPart[]): Promise<ObjectVersion> {
  const { headers } = request;
  const size = readSize(headers['x-amz-mp-object-size'] as string | undefined);
  const given = givenChecksum(headers);
  const type = readChecksumType(headers['x-amz-checksum-type'] as string | undefined);
  const condition = writeCondition(headers);
  const upload = await store.upload(bucket.name, key, id);
  const expected = uploadChecksum(upload.details);
  if (type && type !== expected?.type) {
    throw new S3Error(
      'InvalidRequest',
      `The upload was created using the ${expected?.type ?? 'null'} checksum mode. The complete request must use the same checksum mode.`,
    );
  }
  const parts = chooseParts(id, wanted, await store.parts(upload), expected);
  const total = parts.reduce((sum, { content }) => sum + content.size, 0);
  if (size !== undefined && size !== total) {
    throw new S3Error(
      'InvalidRequest',
      `The provided 'x-amz-mp-object-size' header value ${total} does not match what was computed: ${size}`,
    );
  }
  const checksum = await checksumOf(parts, expected ?? DEFAULT_CHECKSUM);
  if (expected && checksum && given?.algorithm === expected.algorithm) checkClientChecksum(given.value, checksum, parts.length);

  const { other: _, ...details } = upload.details;
  const numbers = parts.map(({ number }) => number);
  return store.completeUpload(upload, numbers, {
    etag: `${createHash('md5')
      .update(parts.map(({ etag }) => etag).join(''), 'hex')
      .digest('hex')}-${parts.length}`,
    details: {
      ...details,
      ...(checksum ? { checksum } : {}),
      parts: parts.map(({ number, content, checksum: own }) => ({
        number,
        size: content.size,
        ...(expected && own ? { checksum: own.value } : {}),
      })),
      other: { uploadId: id },
    },
    condition,
  });
}

function answerWith({ request, bucket, key }: ObjectCall, version: ObjectVersion): S3Response {
  const { host } = request.headers;
  const path = key.split('/').map(encodeURIComponent).join('/');
  const isPathStyle = request.rawPath.startsWith(`/${bucket.name}/`);
  return {
    headers: { 'x-amz-version-id': newVersionId(bucket, version) },
    body: xmlDocument(
      'CompleteMultipartUploadResult',
      xmlText('Location', `${schemeOf(request)}://${host}/${isPathStyle ? `${bucket.name}/` : ''}${path}`),
      xmlText('Bucket', bucket.name),
      xmlText('Key', key),
      xmlText('ETag', `"${version.etag}"`),
      checksumXml(version.details.checksum),
    ),
  };
}

function readSize(text: string | undefined): number | undefined {
  if (text === undefined) return undefined;
  if (!/^-?\d+$/.test(text)) throw new S3Error('InvalidRequest', `Value for x-amz-mp-object-size header is invalid: '${text}'`);
  if (Number(text) < 0) throw new S3Error('InvalidRequest', `Value for x-amz-mp-object-size header is less than zero: '${text}'`);
  return Number(text);
}

/** The object's checksum, derived from those of its parts. Undefined if some part lacks one of this algorithm. */
async function checksumOf(parts: readonly Part[], { algorithm, type }: UploadChecksum): Promise<Checksum | undefined> {
  const known = parts.flatMap(({ content, checksum }) =>
    checksum?.algorithm === algorithm ? [{ size: content.size, checksum: checksum.value }] : [],
  );
  if (known.length < parts.length) return undefined;
  if (type === 'FULL_OBJECT') return { algorithm, type, value: joinCrcs(algorithm, known) };
  const hasher = await createHasher(algorithm);
  hasher.update(Buffer.concat(known.map(({ checksum }) => Buffer.from(checksum, 'base64'))));
  return { algorithm, type, value: `${hasher.digest().toString('base64')}-${parts.length}` };
}

/** Compares the client's checksum with the computed one. The client may omit the part count suffix. */
function checkClientChecksum(given: string, { algorithm, type, value }: Checksum, parts: number): void {
  const [digest, count, ...more] = given.split('-');
  if (!isChecksum(algorithm, digest!) || more.length > 0 || (count !== undefined && !/^\d+$/.test(count))) {
    throw new S3Error('InvalidRequest', `Value for ${checksumHeader(algorithm)} header is invalid.`);
  }
  const full = type === 'COMPOSITE' && count === undefined ? `${digest}-${parts}` : given;
  if (full !== value) throw new S3Error('BadDigest', `The ${algorithm} you specified did not match the calculated checksum.`);
}
