import type { IncomingHttpHeaders } from 'node:http';
import type { ChunkSigning } from '../../access-keys/client.ts';
import { parseChecksumHeaders } from '../core/checksum-headers.ts';
import { S3Error } from '../core/s3-error.ts';
import { createBody } from './body.ts';
import type { Body, Incoming } from './request.ts';

/** Size limit of an object that is sent in one request. */
const UPLOAD_BYTES_MAX = 5 * 1024 ** 3;

const SHA256 = /^[0-9a-f]{64}$/i;
const UNSIGNED = 'UNSIGNED-PAYLOAD';
const TRAILER = '-TRAILER';
const UNSIGNED_CHUNKS = `STREAMING-UNSIGNED-PAYLOAD${TRAILER}`;
const SIGNED_CHUNKS = 'STREAMING-AWS4-HMAC-SHA256-PAYLOAD';
/** Asymmetric signatures (SigV4A), which this server does not support. */
const ECDSA_CHUNKS = 'STREAMING-AWS4-ECDSA-P256-SHA256-PAYLOAD';
const KINDS = [UNSIGNED, UNSIGNED_CHUNKS, SIGNED_CHUNKS, SIGNED_CHUNKS + TRAILER, ECDSA_CHUNKS, ECDSA_CHUNKS + TRAILER];

/** The header `x-amz-content-sha256`: a hash in hex, or how the body is signed instead. */
export function payloadKind(incoming: Incoming): string | undefined {
  const kind = incoming.headers['x-amz-content-sha256'] as string | undefined;
  if (kind === undefined || KINDS.includes(kind) || SHA256.test(kind)) return kind;
  throw new S3Error('InvalidArgument', `x-amz-content-sha256 must be ${KINDS.join(', ')} or a valid sha256 value.`, {
    ArgumentName: 'x-amz-content-sha256',
    ArgumentValue: kind,
  });
}

/**
 * The body of a request. Object data is verified as it streams. A signed XML or JSON document is small, so it is verified here in advance; a tampered
 * one then has no effect and reveals nothing.
 */
export async function bodyOf(incoming: Incoming, signing?: ChunkSigning): Promise<Body> {
  const kind = (incoming.headers['x-amz-content-sha256'] as string | undefined) ?? UNSIGNED;
  const isObjectData = carriesObject(incoming);
  if (kind.startsWith('STREAMING-')) return chunkedBody(incoming, kind, isObjectData, signing);
  const { headers } = incoming;
  const body = createBody(bytesOf(incoming), {
    size: isObjectData ? uploadSize(headers) : contentLength(headers),
    sha256: kind === UNSIGNED ? undefined : kind.toLowerCase(),
    md5: headers['content-md5'] as string | undefined,
    checksum: hasChecksum(incoming) ? parseChecksumHeaders(headers) : undefined,
  });
  return signing && !isObjectData && incoming.method !== 'GET' && incoming.method !== 'HEAD' ? checkDocument(body) : body;
}

function chunkedBody(incoming: Incoming, kind: string, isObjectData: boolean, signing: ChunkSigning | undefined): Body {
  const { headers } = incoming;
  if (!isObjectData) throw new S3Error('InvalidRequest', 'The value of x-amz-content-sha256 header is invalid.');
  if (!signing && kind !== UNSIGNED_CHUNKS)
    throw new S3Error(
      'InvalidRequest',
      "Anonymous requests don't support this x-amz-content-sha256 value. " +
        'Please use UNSIGNED-PAYLOAD or STREAMING-UNSIGNED-PAYLOAD-TRAILER.',
    );
  if (kind.startsWith(ECDSA_CHUNKS)) throw new S3Error('NotImplemented', `The chunk encoding algorithm ${kind} is not supported.`);
  const length = headers['x-amz-decoded-content-length'] as string | undefined;
  if (length === undefined || !/^\d+$/.test(length)) throw new S3Error('MissingContentLength');
  const size = checkSize(Number(length));
  return createBody(bytesOf(incoming), {
    size,
    md5: headers['content-md5'] as string | undefined,
    checksum: parseChecksumHeaders(headers),
    chunking: { size, signing: kind === UNSIGNED_CHUNKS ? undefined : signing, hasTrailer: kind.endsWith(TRAILER) },
  });
}

/** Keeps the socket open if reading stops early, so that a response can still be sent. */
const bytesOf = ({ message }: Incoming): AsyncIterable<Buffer> => message.iterator({ destroyOnReturn: false });

/** Subresources of an object whose PUT body is a document instead of object data. */
const SUBRESOURCES = ['acl', 'legal-hold', 'retention', 'tagging'];

const carriesObject = ({ method, key, query }: Incoming): boolean =>
  method === 'PUT' && key !== undefined && (query.size === 0 || !SUBRESOURCES.some((name) => query.has(name)));

/** Whether checksum headers describe the body. When starting or completing a multipart upload, they describe the object. */
const hasChecksum = ({ method, query }: Incoming): boolean =>
  method === 'PUT' || (method === 'POST' && !query.has('uploads') && !query.has('uploadId'));

/** Undefined with chunked transfer encoding. */
const contentLength = (headers: IncomingHttpHeaders): number | undefined =>
  headers['transfer-encoding'] === undefined ? Number(headers['content-length'] ?? 0) : undefined;

/** The declared size of an object upload. Errors: MissingContentLength, EntityTooLarge. */
export function uploadSize(headers: IncomingHttpHeaders): number {
  const size = contentLength(headers);
  if (size === undefined) throw new S3Error('MissingContentLength');
  return checkSize(size);
}

function checkSize(size: number): number {
  if (size <= UPLOAD_BYTES_MAX) return size;
  throw new S3Error('EntityTooLarge', undefined, { ProposedSize: String(size), MaxSizeAllowed: String(UPLOAD_BYTES_MAX) });
}

/** The longest documents are lists of 1,000 keys of 1,024 bytes, which take six times as much if each byte is escaped. */
export const DOCUMENT_BYTES_MAX = 8 * 1024 ** 2;

export async function readBuffers(body: Body, bytesMax: number): Promise<Buffer[]> {
  const pieces: Buffer[] = [];
  let size = 0;
  for await (const piece of body) {
    size += piece.length;
    if (size > bytesMax) throw tooLong(bytesMax);
    pieces.push(piece);
  }
  return pieces;
}

/** Reads and verifies a whole body, and returns a buffered copy. */
async function checkDocument(body: Body): Promise<Body> {
  if ((body.size ?? 0) > DOCUMENT_BYTES_MAX) throw tooLong(DOCUMENT_BYTES_MAX);
  const pieces = await readBuffers(body, DOCUMENT_BYTES_MAX);
  const { md5, checksum, checksumAlgorithm } = body;
  return {
    size: pieces.reduce((size, piece) => size + piece.length, 0),
    md5,
    checksum,
    checksumAlgorithm,
    calculate: () => undefined,
    async *[Symbol.asyncIterator]() {
      yield* pieces;
    },
  };
}

const tooLong = (bytesMax: number): S3Error =>
  new S3Error('MaxMessageLengthExceeded', undefined, { MaxMessageLengthBytes: String(bytesMax) });
