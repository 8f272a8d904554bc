import { type Chunking, readChunks } from '../../access-keys/client.ts';
import { base64Bytes, checksumOfTrailer, type ExpectedChecksum } from '../core/checksum-headers.ts';
import { S3Error } from '../core/s3-error.ts';
import type { Checksum, ChecksumAlgorithm } from '../store-contract.ts';
import { createHasher, type Hasher } from './checksums.ts';
import type { Body } from './request.ts';
import { rethrowAsS3Error } from './signatures.ts';

/** What the headers of an S3 request declare about its body; it is verified while the body is read. */
export interface BodyOptions {
  readonly size?: number | undefined;
  /** The expected hash, in hex. */
  readonly sha256?: string | undefined;
  /** The header `Content-MD5`, in base64. */
  readonly md5?: string | undefined;
  readonly checksum?: ExpectedChecksum | undefined;
  readonly chunking?: Chunking | undefined;
}

export function createBody(source: AsyncIterable<Buffer>, options: BodyOptions): Body {
  if (options.md5 !== undefined && base64Bytes(options.md5) !== MD5_BYTES)
    throw new S3Error('InvalidDigest', undefined, { 'Content-MD5': options.md5 });
  return new CheckedBody(source, options);
}

const MD5_BYTES = 16;

class CheckedBody implements Body {
  readonly size: number | undefined;
  md5 = '';
  checksum: Checksum | undefined;
  checksumAlgorithm: ChecksumAlgorithm | undefined;
  readonly #source: AsyncIterable<Buffer>;
  readonly #options: BodyOptions;

  constructor(source: AsyncIterable<Buffer>, options: BodyOptions) {
    this.size = options.size;
    this.checksumAlgorithm = options.checksum?.algorithm;
    this.#source = source;
    this.#options = options;
  }

  calculate(algorithm: ChecksumAlgorithm): void {
    this.checksumAlgorithm ??= algorithm;
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<Buffer, void> {
    const hashers = await this.#createHashers();
    const trailer = yield* this.#read([...hashers.values()]);
    const digests = new Map([...hashers].map(([algorithm, hasher]) => [algorithm, hasher.digest()]));
    this.#check(digests, trailer ?? this.#options.checksum?.value);
  }

  async #createHashers(): Promise<Map<ChecksumAlgorithm, Hasher>> {
    const hashers = new Map<ChecksumAlgorithm, Hasher>();
    const wanted = new Set<ChecksumAlgorithm>(['MD5']);
    if (this.#options.sha256 !== undefined) wanted.add('SHA256');
    if (this.checksumAlgorithm) wanted.add(this.checksumAlgorithm);
    for (const algorithm of wanted) hashers.set(algorithm, await createHasher(algorithm));
    return hashers;
  }

  /** @returns the checksum from the trailer, if any */
  async *#read(hashers: readonly Hasher[]): AsyncGenerator<Buffer, string | undefined> {
    const { chunking, checksum } = this.#options;
    const trailerAlgorithm = checksum?.value === undefined ? checksum?.algorithm : undefined;
    const pieces = (chunking ? readChunks(this.#source, chunking) : this.#source)[Symbol.asyncIterator]();
    for (;;) {
      const next = await pieces.next().catch(rethrowReadError);
      if (next.done) return chunking?.hasTrailer ? checksumOfTrailer(next.value, trailerAlgorithm) : undefined;
      for (const hasher of hashers) hasher.update(next.value);
      yield next.value;
    }
  }

  #check(digests: ReadonlyMap<ChecksumAlgorithm, Buffer>, expected: string | undefined): void {
    const { sha256, md5 } = this.#options;
    const actualMd5 = digests.get('MD5')!;
    const hash = digests.get('SHA256')?.toString('hex');
    if (sha256 !== undefined && hash !== sha256)
      throw new S3Error('XAmzContentSHA256Mismatch', undefined, { ClientComputedContentSHA256: sha256, S3ComputedContentSHA256: hash! });
    if (md5 !== undefined && actualMd5.toString('base64') !== md5)
      throw new S3Error('BadDigest', undefined, {
        CalculatedDigest: actualMd5.toString('base64'),
        ExpectedDigest: Buffer.from(md5, 'base64').toString('hex'),
      });
    this.md5 = actualMd5.toString('hex');
    const algorithm = this.checksumAlgorithm;
    if (!algorithm) return;
    const value = digests.get(algorithm)!.toString('base64');
    if (expected !== undefined && expected !== value)
      throw new S3Error('BadDigest', `The ${algorithm} you specified did not match the calculated checksum.`);
    this.checksum = { algorithm, value, type: 'FULL_OBJECT' };
  }
}

const DISCONNECT_CODES = ['ECONNRESET', 'ERR_STREAM_PREMATURE_CLOSE'];

/** Converts read errors to S3 errors: a connection closed in mid-body, or a bad chunk signature. */
function rethrowReadError(error: NodeJS.ErrnoException): never {
  if (DISCONNECT_CODES.includes(error.code ?? '')) throw new S3Error('IncompleteBody');
  rethrowAsS3Error(error);
}
