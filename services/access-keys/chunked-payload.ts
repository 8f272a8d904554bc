import { createHash, type Hash, type KeyObject } from 'node:crypto';
import { ChunkParser } from './core/chunk-parser.ts';
import { SignatureError } from './core/signature-error.ts';
import { isSameSignature, sha256, sign } from './signing-key.ts';

/** State for verifying an `aws-chunked` body. Signatures form a chain: each covers its chunk and the previous signature. */
export interface ChunkSigning {
  readonly key: KeyObject;
  /** Timestamp and scope: the second and third lines of the string to sign. */
  readonly context: string;
  /** The request's signature, which seeds the chain. */
  readonly signature: string;
}

export interface Chunking {
  /** Total payload bytes of all chunks. */
  readonly size: number;
  /** Absent if the chunks are not signed. */
  readonly signing?: ChunkSigning | undefined;
  /** Whether a trailing header may follow the payload. */
  readonly hasTrailer: boolean;
}

const EMPTY_SHA256 = sha256('');
const SIGNATURE_TRAILER = /^x-amz-trailer-signature:([0-9a-f]{64})$/;

/** Yields the payload of an `aws-chunked` body and verifies the chunk signatures. @returns the trailing header as `name:value` */
export async function* readChunks(
  source: AsyncIterable<Buffer>,
  { size, signing, hasTrailer }: Chunking,
): AsyncGenerator<Buffer, string | undefined> {
  const parser = new ChunkParser(size, { signed: signing !== undefined });
  const signatures = signing && new ChunkSignatures(signing);
  let trailers: readonly string[] = [];
  for await (const bytes of source)
    for (const piece of parser.read(bytes)) {
      if (piece.kind === 'chunk') signatures?.begin(piece.signature, piece.size);
      else if (piece.kind === 'end') trailers = piece.trailers;
      else {
        signatures?.update(piece.bytes);
        yield piece.bytes;
      }
    }
  parser.finish();
  const [trailer, signature] = trailers;
  if (!hasTrailer || trailer === undefined) return undefined;
  signatures?.checkTrailer(trailer, signature);
  return trailer;
}

class ChunkSignatures {
  readonly #signing: ChunkSigning;
  #previousSignature: string;
  /** Claimed signature of the current chunk. */
  #signature = '';
  #hash: Hash | undefined;

  constructor(signing: ChunkSigning) {
    this.#signing = signing;
    this.#previousSignature = signing.signature;
  }

  begin(signature: string, size: number): void {
    if (this.#hash) this.#checkChunk(this.#hash.digest('hex'));
    this.#signature = signature;
    if (size === 0) this.#checkChunk(EMPTY_SHA256);
    else this.#hash = createHash('sha256');
  }

  update(bytes: Buffer): void {
    this.#hash!.update(bytes);
  }

  /** `line`: the line that carries the trailer's signature. */
  checkTrailer(trailer: string, line: string | undefined): void {
    const signature = SIGNATURE_TRAILER.exec(line ?? '')?.[1];
    if (signature === undefined) throw new SignatureError('IncompleteBody');
    this.#check('AWS4-HMAC-SHA256-TRAILER', signature, sha256(`${trailer}\n`));
  }

  #checkChunk(hash: string): void {
    this.#check('AWS4-HMAC-SHA256-PAYLOAD', this.#signature, `${EMPTY_SHA256}\n${hash}`);
    this.#previousSignature = this.#signature;
  }

  #check(kind: string, signature: string, hashes: string): void {
    const text = `${kind}\n${this.#signing.context}\n${this.#previousSignature}\n${hashes}`;
    if (!isSameSignature(signature, sign(this.#signing.key, text)))
      throw new SignatureError('SignatureDoesNotMatch', undefined, { StringToSign: text, SignatureProvided: signature });
  }
}
