import { parseChecksumAlgorithm, unsupportedAlgorithm } from '../core/checksum-headers.ts';
import { writeCondition } from '../core/conditions.ts';
import { parseTagHeader } from '../core/tags.ts';
import { xmlDocument, xmlText } from '../core/xml.ts';
import { S3Error } from '../error.ts';
import { createHasher } from '../http/checksums.ts';
import type { Checksum, ChecksumAlgorithm, ObjectDetails, ObjectStore, ObjectVersion } from '../store-contract.ts';
import { findSource } from './copy-source.ts';
import { checkAcl, REDIRECT_HEADER, readHeaders, readLock, readMetadata } from './object-details.ts';
import { newVersionId } from './object-headers.ts';
import type { ObjectCall, Operation } from './operation.ts';
import { checksumXml, isoSeconds } from './response-xml.ts';

const SIZE_MAX = 5 * 1024 ** 3;

/** S3's CopyObject. Copies no data: the new object refers to the same stored bytes. */
export const copyObject: Operation<ObjectCall> = async (call) => {
  const { request, store, bucket, key } = call;
  const { headers } = request;
  const replacesMetadata = isReplaced('metadata', headers['x-amz-metadata-directive']);
  const replacesTags = isReplaced('tagging', headers['x-amz-tagging-directive']);
  const metadata = readMetadata(request.message.rawHeaders);
  const algorithm = readAlgorithm(headers['x-amz-checksum-algorithm'] as string | undefined);
  checkAcl(call);
  const source = await findSource(call);
  const { version } = source;
  const isSame = source.bucket.name === bucket.name && version.key === key && version.isLatest;
  if (isSame && !replacesMetadata && !headers['x-amz-storage-class'] && !headers[REDIRECT_HEADER]) {
    throw new S3Error(
      'InvalidRequest',
      "This copy request is illegal because it is trying to copy an object to itself without changing the object's metadata, " +
        'storage class, website redirect location or encryption attributes.',
    );
  }
  if (version.content.size > SIZE_MAX) {
    throw new S3Error(
      'InvalidRequest',
      `The specified copy source is larger than the maximum allowable size for a copy source: ${SIZE_MAX}`,
    );
  }
  const tagging = headers['x-amz-tagging'] as string | undefined;
  if (tagging) call.allow('s3:PutObjectTagging', bucket, key);
  const tags = replacesTags ? tagging && parseTagHeader(tagging) : version.details.tags;

  const details: ObjectDetails = {
    headers: replacesMetadata ? readHeaders(request) : withoutRedirect(version.details.headers, readHeaders(request)[REDIRECT_HEADER]),
    metadata: replacesMetadata ? metadata : version.details.metadata,
    ...(tags ? { tags } : {}),
    ...readLock(call, Date.now()),
    checksum: await checksumOf(store, version, algorithm),
  };
  const { content, etag } = version;
  const copy = await store.putObject({ bucket: bucket.name, key, content, etag, details, condition: writeCondition(headers) });
  return {
    headers: { ...source.headers, 'x-amz-version-id': newVersionId(bucket, copy) },
    body: xmlDocument(
      'CopyObjectResult',
      xmlText('LastModified', isoSeconds(copy.modifiedAtMs)),
      xmlText('ETag', `"${copy.etag}"`),
      checksumXml(copy.details.checksum),
    ),
  };
};

function isReplaced(what: 'metadata' | 'tagging', directive: string | string[] | undefined): boolean {
  if (!directive || directive === 'COPY') return false;
  if (directive === 'REPLACE') return true;
  throw new S3Error('InvalidArgument', `Unknown ${what} directive.`, {
    ArgumentName: `x-amz-${what}-directive`,
    ArgumentValue: String(directive),
  });
}

function readAlgorithm(name: string | undefined): ChecksumAlgorithm | undefined {
  if (!name) return undefined;
  const algorithm = parseChecksumAlgorithm(name);
  if (!algorithm) throw unsupportedAlgorithm();
  return algorithm;
}

/** The source's website redirect is not copied; only the request can set one. */
function withoutRedirect(headers: ObjectDetails['headers'], redirect: string | undefined): Record<string, string> {
  const { [REDIRECT_HEADER]: _, ...rest } = headers ?? {};
  return redirect ? { ...rest, [REDIRECT_HEADER]: redirect } : rest;
}

async function checksumOf(
  store: ObjectStore,
  { content, details }: ObjectVersion,
  wanted?: ChecksumAlgorithm,
): Promise<Checksum | undefined> {
  const { checksum } = details;
  if (checksum?.type === 'FULL_OBJECT' && (!wanted || wanted === checksum.algorithm)) return checksum;
  const algorithm = wanted ?? checksum?.algorithm ?? 'CRC64NVME';
  const hasher = await createHasher(algorithm);
  if (content.size > 0) {
    const bytes = await store.readBytes(content);
    if (Buffer.isBuffer(bytes)) hasher.update(bytes);
    else for await (const piece of bytes) hasher.update(piece as Buffer);
  }
  return { algorithm, value: hasher.digest().toString('base64'), type: 'FULL_OBJECT' };
}
