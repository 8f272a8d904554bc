import type { ChecksumAlgorithm } from '../store-contract.ts';
import { S3Error } from './s3-error.ts';

type Headers = Readonly<Record<string, string | string[] | undefined>>;

export interface ExpectedChecksum {
  readonly algorithm: ChecksumAlgorithm;
  /** In base64. Absent if the checksum comes in a trailer. */
  readonly value?: string;
}

const CHECKSUM_BYTES: Readonly<Record<ChecksumAlgorithm, number>> = {
  CRC32: 4,
  CRC32C: 4,
  CRC64NVME: 8,
  MD5: 16,
  SHA1: 20,
  SHA256: 32,
  SHA512: 64,
  XXHASH128: 16,
  XXHASH3: 8,
  XXHASH64: 8,
};

const PREFIX = 'x-amz-checksum-';
/** Headers that have the prefix but carry no checksum. */
const OTHERS = new Set([`${PREFIX}type`, `${PREFIX}algorithm`, `${PREFIX}mode`]);

export const checksumHeader = (algorithm: ChecksumAlgorithm): string => PREFIX + algorithm.toLowerCase();

export function parseChecksumAlgorithm(name: string): ChecksumAlgorithm | undefined {
  const upper = name.toUpperCase();
  return Object.hasOwn(CHECKSUM_BYTES, upper) ? (upper as ChecksumAlgorithm) : undefined;
}

export function unsupportedAlgorithm(): S3Error {
  const names = Object.keys(CHECKSUM_BYTES).join(', ');
  return new S3Error(
    'InvalidRequest',
    `Checksum algorithm provided is unsupported. Please try again with any of the valid types: [${names}]`,
  );
}

const BASE64 = /^(?:[A-Za-z0-9+/]{4})*(?:[A-Za-z0-9+/]{2}==|[A-Za-z0-9+/]{3}=)?$/;

/** Decoded length of a base64 text; undefined if it is not valid base64. */
export function base64Bytes(text: string): number | undefined {
  if (!BASE64.test(text)) return undefined;
  return (text.length / 4) * 3 - (text.endsWith('==') ? 2 : text.endsWith('=') ? 1 : 0);
}

export const isChecksum = (algorithm: ChecksumAlgorithm, value: string): boolean => base64Bytes(value) === CHECKSUM_BYTES[algorithm];

/** The checksum that an S3 client announces for the request body. It may name one algorithm, in up to three headers. */
export function parseChecksumHeaders(headers: Headers): ExpectedChecksum | undefined {
  const named = algorithmOfSdk(headers);
  const given = givenChecksum(headers);
  const trailer = String(headers['x-amz-trailer'] ?? '').toLowerCase();
  if (given && trailer !== '') throw tooMany();
  if (trailer !== '') {
    const algorithm = trailer.startsWith(PREFIX) ? parseChecksumAlgorithm(trailer.slice(PREFIX.length)) : undefined;
    if (!algorithm) throw new S3Error('InvalidRequest', 'The value specified in the x-amz-trailer header is not supported');
    if (named && named !== algorithm) throw invalidValue('x-amz-sdk-checksum-algorithm');
    return { algorithm };
  }
  if (!given) {
    if (!named) return undefined;
    throw new S3Error(
      'InvalidRequest',
      'x-amz-sdk-checksum-algorithm specified, but no corresponding x-amz-checksum-* or x-amz-trailer headers were found.',
    );
  }
  if (!isChecksum(given.algorithm, given.value)) throw invalidValue(checksumHeader(given.algorithm));
  if (named && named !== given.algorithm) throw invalidValue('x-amz-sdk-checksum-algorithm');
  return given;
}

function algorithmOfSdk(headers: Headers): ChecksumAlgorithm | undefined {
  const name = headers['x-amz-sdk-checksum-algorithm'];
  if (name === undefined || name === '') return undefined;
  const algorithm = parseChecksumAlgorithm(String(name));
  if (!algorithm) throw unsupportedAlgorithm();
  return algorithm;
}

/** The checksum in an `x-amz-checksum-*` header, if there is one. */
export function givenChecksum(headers: Headers): Required<ExpectedChecksum> | undefined {
  let given: Required<ExpectedChecksum> | undefined;
  for (const name in headers) {
    if (!name.startsWith(PREFIX) || OTHERS.has(name)) continue;
    const algorithm = parseChecksumAlgorithm(name.slice(PREFIX.length));
    if (!algorithm) throw new S3Error('InvalidRequest', 'The algorithm type you specified in x-amz-checksum- header is invalid.');
    if (given) throw tooMany();
    given = { algorithm, value: String(headers[name]) };
  }
  return given;
}

const tooMany = (): S3Error =>
  new S3Error('InvalidRequest', 'Expecting a single x-amz-checksum- header. Multiple checksum Types are not allowed.');

const invalidValue = (header: string): S3Error => new S3Error('InvalidRequest', `Value for ${header} header is invalid.`);

/** The checksum in the trailer of a chunked body. `algorithm`: the announced one. Errors: MalformedTrailerError, InvalidRequest. */
export function checksumOfTrailer(trailer: string | undefined, algorithm: ChecksumAlgorithm | undefined): string | undefined {
  if (trailer === undefined && !algorithm) return undefined;
  const [name, value, ...rest] = (trailer ?? '').split(':');
  if (!algorithm || value === undefined || rest.length > 0 || name!.toLowerCase() !== checksumHeader(algorithm))
    throw new S3Error('MalformedTrailerError');
  const checksum = value.trim();
  if (!isChecksum(algorithm, checksum)) throw new S3Error('InvalidRequest', `Value for ${name} trailing header is invalid.`);
  return checksum;
}
