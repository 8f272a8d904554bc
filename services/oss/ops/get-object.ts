import { checkReadConditions, isRangeWanted } from '../core/conditions.ts';
import { parsePartNumber } from '../core/part-number.ts';
import { parseRange, type Range } from '../core/ranges.ts';
import { S3Error } from '../error.ts';
import type { ObjectStore, ObjectVersion } from '../store-contract.ts';
import { findVersion } from './find-version.ts';
import { checksumHeaders, objectHeaders } from './object-headers.ts';
import type { ObjectCall, S3Response } from './operation.ts';

export interface ReadCall extends Pick<ObjectCall, 'request' | 'bucket' | 'key'> {
  readonly store: Pick<ObjectStore, 'find' | 'readBytes'>;
}

/** S3's GetObject: a whole version, a byte range, or one part of a multipart upload. `details` is the version's metadata. */
export const getObject = async (call: ReadCall): Promise<S3Response> => {
  const { version, answer, range } = await prepareRead(call);
  const { store } = call;
  const { size } = version.content;
  const body = size === 0 ? '' : await store.readBytes(version.content, range?.start ?? 0, range?.end ?? size);
  return { ...answer, body };
};

export const headObject = async (call: ReadCall): Promise<S3Response> => (await prepareRead(call)).answer;

async function prepareRead(call: ReadCall): Promise<{ version: ObjectVersion; answer: S3Response; range: Range | undefined }> {
  const { request, store, bucket, key } = call;
  const { query, headers } = request;
  const partNumber = query.get('partNumber');
  const number = partNumber === undefined ? undefined : parsePartNumber(partNumber);
  if (number !== undefined && headers.range) {
    throw new S3Error('InvalidRequest', 'Cannot specify both Range header and partNumber query parameter');
  }
  const overrides = query.size > 0 ? readOverrides(call) : undefined;
  const version = await findVersion(store, bucket, key, query.get('versionId'));
  checkReadConditions(headers, version, Date.now());

  const { size } = version.content;
  const part = number === undefined ? undefined : partOf(version, number);
  const range = part ?? (headers.range && isRangeWanted(headers, version) ? parseRange(headers.range, size) : undefined);
  const answerHeaders: Record<string, string | undefined> = { ...objectHeaders(bucket, version), ...overrides };
  answerHeaders['content-length'] = `${range ? range.end - range.start : size}`;
  if (range && size > 0) answerHeaders['content-range'] = `bytes ${range.start}-${range.end - 1}/${size}`;
  if (part && version.details.parts) answerHeaders['x-amz-mp-parts-count'] = `${version.details.parts.length}`;
  // The checksum covers the whole object, so it is not sent for a partial range.
  const isWhole = !range || range.end - range.start === size;
  if (isWhole && String(headers['x-amz-checksum-mode']).toUpperCase() === 'ENABLED') {
    Object.assign(answerHeaders, checksumHeaders(version.details.checksum));
  }
  return { version, range, answer: { status: range && size > 0 ? 206 : 200, headers: answerHeaders } };
}

function partOf({ content, details }: ObjectVersion, number: number): Range {
  const parts = details.parts ?? [{ size: content.size }];
  if (number > parts.length) {
    throw new S3Error('InvalidPartNumber', undefined, { ActualPartCount: `${parts.length}`, PartNumberRequested: `${number}` });
  }
  const start = parts.slice(0, number - 1).reduce((sum, { size }) => sum + size, 0);
  return { start, end: start + parts[number - 1]!.size };
}

/** Response headers that `response-*` query parameters can override, for example to give a browser a file name. */
const OVERRIDES = ['cache-control', 'content-disposition', 'content-encoding', 'content-language', 'content-type', 'expires'] as const;

function readOverrides({ request: { query, caller } }: ReadCall): Record<string, string> {
  const found = OVERRIDES.flatMap((name) => {
    const value = query.get(`response-${name}`);
    return value ? [[name, headerText(value)]] : [];
  });
  if (found.length > 0 && !caller) {
    throw new S3Error('InvalidRequest', 'Request specific response headers cannot be used for anonymous GET requests.');
  }
  return Object.fromEntries(found);
}

/** Encodes a header value as UTF-8 bytes; Node writes each character as one byte. */
function headerText(value: string): string {
  // biome-ignore lint/suspicious/noControlCharactersInRegex: they would end the header
  if (/[\u0000-\u0008\u000a-\u001f\u007f]/.test(value)) throw new S3Error('InvalidArgument');
  return Buffer.from(value, 'utf8').toString('latin1');
}
