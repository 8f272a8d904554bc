import { SignatureError } from './signature-error.ts';

/**
 * Reads a body in chunks that are framed by the client (`aws-chunked`), not by HTTP:
 *
 *     <size in hex>[;chunk-signature=<signature>]\r\n<bytes>\r\n
 *     …
 *     0[;chunk-signature=<signature>]\r\n[<name>:<value>\r\n…]\r\n
 *
 * The S3 documentation ends trailers with a line feed and an empty line instead, and minio-go writes them like that:
 *
 *     0[;chunk-signature=<signature>]\r\n<name>:<value>\n\r\n[x-amz-trailer-signature:<signature>\r\n]\r\n
 */
export type ChunkPiece =
  /** Begins a chunk. The last one has size 0. */
  | { readonly kind: 'chunk'; readonly size: number; readonly signature: string }
  | { readonly kind: 'bytes'; readonly bytes: Buffer }
  | { readonly kind: 'end'; readonly trailers: readonly string[] };

/** Minimum size of every chunk except the last non-empty one. */
const CHUNK_BYTES_MIN = 8192;
const LINE_BYTES_MAX = 1024;
const TRAILERS_MAX = 16;
const CR = 0x0d;
const LF = 0x0a;

const HEADER = /^([0-9a-f]{1,12})$/i;
const SIGNED_HEADER = /^([0-9a-f]{1,12});chunk-signature=([0-9a-f]{64})$/i;

export class ChunkParser {
  readonly #header: RegExp;
  #state: 'header' | 'bytes' | 'after bytes' | 'trailers' | 'done' = 'header';
  /** The start of a line whose end has not arrived. */
  #line = '';
  #chunkSize = CHUNK_BYTES_MIN;
  #bytesLeft = 0;
  /** Payload bytes still expected across all chunks. */
  #sizeLeft: number;
  readonly #trailers: string[] = [];
  readonly #isSigned: boolean;

  /** `size`: total payload bytes of all chunks. */
  constructor(size: number, options: { signed: boolean }) {
    this.#sizeLeft = size;
    this.#isSigned = options.signed;
    this.#header = options.signed ? SIGNED_HEADER : HEADER;
  }

  *read(bytes: Buffer): Generator<ChunkPiece, void> {
    let at = 0;
    while (at < bytes.length && this.#state !== 'done') {
      if (this.#state === 'bytes') {
        const end = Math.min(bytes.length, at + this.#bytesLeft);
        yield { kind: 'bytes', bytes: this.#take(bytes.subarray(at, end)) };
        at = end;
        continue;
      }
      const end = bytes.indexOf(LF, at);
      this.#line += bytes.toString('latin1', at, end < 0 ? at + LINE_BYTES_MAX + 1 : Math.min(end, at + LINE_BYTES_MAX + 1));
      if (this.#line.length > LINE_BYTES_MAX) throw incomplete();
      if (end < 0) return;
      at = end + 1;
      const piece = this.#endLine();
      if (piece) yield piece;
    }
  }

  /** Throws if the body is incomplete. Call it after the last `read`. */
  finish(): void {
    if (this.#state !== 'done') throw incomplete();
  }

  #take(bytes: Buffer): Buffer {
    if (bytes.length > this.#sizeLeft) throw bytes[this.#sizeLeft] === CR ? incomplete() : wrongSize();
    this.#sizeLeft -= bytes.length;
    this.#bytesLeft -= bytes.length;
    if (this.#bytesLeft === 0) this.#state = 'after bytes';
    return bytes;
  }

  #endLine(): ChunkPiece | undefined {
    const line = this.#line.endsWith('\r') ? this.#line.slice(0, -1) : this.#line;
    const isTrailer = this.#state === 'trailers' && line !== '';
    if (line.includes('\r') || (line === this.#line && !isTrailer)) throw incomplete();
    this.#line = '';
    switch (this.#state) {
      case 'header':
        return this.#begin(line);
      case 'after bytes':
        if (line !== '') throw incomplete();
        this.#state = 'header';
        return undefined;
      default:
        if (line === '') {
          const isSignatureMissing = this.#isSigned && this.#trailers.length === 1;
          if (isSignatureMissing) return undefined; // the trailer's signature follows this line
          this.#state = 'done';
          return { kind: 'end', trailers: this.#trailers };
        }
        if (this.#trailers.push(line) > TRAILERS_MAX) throw new SignatureError('MalformedTrailerError');
        return undefined;
    }
  }

  #begin(line: string): ChunkPiece {
    const match = this.#header.exec(line);
    if (!match) throw incomplete();
    const size = Number.parseInt(match[1]!, 16);
    if (size > 0 && this.#chunkSize < CHUNK_BYTES_MIN) throw new SignatureError('InvalidChunkSizeError');
    if (size === 0 && this.#sizeLeft > 0) throw wrongSize();
    this.#chunkSize = size;
    this.#bytesLeft = size;
    this.#state = size === 0 ? 'trailers' : 'bytes';
    return { kind: 'chunk', size, signature: match[2] ?? '' };
  }
}

const incomplete = (): SignatureError => new SignatureError('IncompleteBody');
const wrongSize = (): SignatureError =>
  new SignatureError('IncompleteBody', 'You did not provide the number of bytes specified by the Content-Length HTTP header');
