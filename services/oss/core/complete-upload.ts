import type { Checksum, ChecksumAlgorithm, ObjectDetails, Part } from '../store-contract.ts';
import { isChecksum, parseChecksumAlgorithm } from './checksum-headers.ts';
import type { ChecksumType } from './part-checksums.ts';
import { S3Error } from './s3-error.ts';
import { childrenOf, textOf, type XmlElement } from './xml.ts';

/** The checksum settings of a multipart upload. If the client names none, `DEFAULT_CHECKSUM` is used, so that the object still gets a checksum. */
export interface UploadChecksum {
  readonly algorithm: ChecksumAlgorithm;
  readonly type: ChecksumType;
}

export const DEFAULT_CHECKSUM: UploadChecksum = { algorithm: 'CRC64NVME', type: 'FULL_OBJECT' };

/** The checksum settings that were stored with the upload, among the untyped fields (`other`) of its details. */
export const uploadChecksum = ({ other }: ObjectDetails): UploadChecksum | undefined => other?.checksum as UploadChecksum | undefined;

const PART_BYTES_MIN = 5 * 1024 ** 2;

export interface WantedPart {
  readonly number: number;
  readonly etag: string;
  readonly checksums: readonly Pick<Checksum, 'algorithm' | 'value'>[];
}

/** Parses the part list of a CompleteMultipartUpload request. */
export function parseWantedParts(document: XmlElement): WantedPart[] {
  const parts = childrenOf(document, 'Part').map((part): WantedPart => {
    const [number, etag] = [textOf(part, 'PartNumber'), textOf(part, 'ETag')];
    if (!number || !/^-?\d+$/.test(number) || !etag) throw new S3Error('MalformedXML');
    if (Number(number) < 1) {
      throw new S3Error('InvalidArgument', 'PartNumber must be >= 1', { ArgumentName: 'PartNumber', ArgumentValue: number });
    }
    const checksums = part.children.flatMap(({ name, text }) => {
      const algorithm = name.startsWith('Checksum') ? parseChecksumAlgorithm(name.slice('Checksum'.length)) : undefined;
      return algorithm ? [{ algorithm, value: text }] : [];
    });
    return { number: Number(number), etag: etag.replaceAll('"', ''), checksums };
  });
  if (parts.length === 0) throw new S3Error('MalformedXML');
  if (parts.some(({ number }, i) => i > 0 && number <= parts[i - 1]!.number)) throw new S3Error('InvalidPartOrder');
  return parts;
}

/** @returns the stored parts that the client lists, after checking their ETags, sizes and checksums */
export function chooseParts(
  uploadId: string,
  wanted: readonly WantedPart[],
  stored: readonly Part[],
  checksum: UploadChecksum | undefined,
): Part[] {
  const byNumber = new Map(stored.map((part) => [part.number, part]));
  return wanted.map((each, i) => {
    const part = byNumber.get(each.number);
    const invalid = (): S3Error =>
      new S3Error('InvalidPart', undefined, { UploadId: uploadId, PartNumber: `${each.number}`, ETag: each.etag });
    if (!part || part.etag !== each.etag) throw invalid();
    const { size } = part.content;
    if (i < wanted.length - 1 && size < PART_BYTES_MIN) {
      throw new S3Error('EntityTooSmall', undefined, { ProposedSize: `${size}`, MinSizeAllowed: `${PART_BYTES_MIN}` });
    }
    checkPart(each, part, checksum, invalid);
    return part;
  });
}

function checkPart({ number, checksums }: WantedPart, part: Part, expected: UploadChecksum | undefined, invalid: () => S3Error): void {
  const [given] = checksums;
  const malformed = checksums.length > 1 ? checksums.map(({ algorithm, value }) => `${algorithm}:${value};`).join('') : undefined;
  if (malformed !== undefined || (given && !isChecksum(given.algorithm, given.value))) {
    throw new S3Error('InvalidArgument', 'Invalid Base64 or multiple checksums present in request', {
      ArgumentName: 'Checksum',
      ArgumentValue: malformed ?? given!.value,
    });
  }
  if (!expected) {
    if (given && part.checksum?.algorithm === given.algorithm && part.checksum.value !== given.value) throw invalid();
    return;
  }
  const algorithm = expected.algorithm.toLowerCase();
  if (!given) {
    throw new S3Error(
      'InvalidRequest',
      `The upload was created using a ${algorithm} checksum. The complete request must include the checksum for each part. ` +
        `It was missing for part ${number} in the request.`,
    );
  }
  if (given.algorithm !== expected.algorithm) {
    throw new S3Error('BadDigest', `The ${given.algorithm.toLowerCase()} you specified for part ${number} did not match what we received.`);
  }
  if (given.value !== part.checksum?.value) throw invalid();
}
