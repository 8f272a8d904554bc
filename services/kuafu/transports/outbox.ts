import { HEADER_BYTES, writeHeader } from '../core/frame.ts';
import type { OutgoingFrame } from '../transport.ts';

/**
 * Batches frames for a socket into as few writes as possible. Small buffers are copied into a slab (a large shared buffer), so that all small frames
 * of one event-loop turn become one buffer; larger ones are passed on without a copy.
 */
/** Copying 4 KiB costs about as much as one more entry in a writev. */
const COPIED_BYTES_MAX = 4 * 1024;
/** A slab serves several writes. Its written parts are never reused, because the socket may still need them. */
const SLAB_BYTES = 256 * 1024;
/** A slab with less space than this is not reused. */
const SLAB_LEFT_BYTES_MIN = 4 * 1024;
/**
 * Maximum size of the pool of partly used slabs, which are shared so that idle connections hold none. Enough for the connections that write in one
 * turn of the event loop.
 */
const SLABS_MAX = 64;
const slabs: Buffer[] = [];
const NO_SLAB = Buffer.alloc(0);

export class Outbox {
  #slab: Buffer = NO_SLAB;
  #from = 0;
  #to = 0;
  #pieces: Uint8Array[] = [];
  /** Bytes queued since the last `take`. */
  bytes = 0;

  push(frame: OutgoingFrame): void {
    const { kind, flags = 0, number = 0, id, body, attachment } = frame;
    const attachmentBytes = byteLength(attachment);
    this.#reserve(HEADER_BYTES);
    writeHeader(this.#slab, this.#to, { kind, flags, number, id, bodyBytes: body.length, attachmentBytes });
    this.#to += HEADER_BYTES;
    this.#add(body);
    if (attachment instanceof Uint8Array) this.#add(attachment);
    else if (attachment) for (const piece of attachment) this.#add(piece);
    this.bytes += HEADER_BYTES + body.length + attachmentBytes;
  }

  take(): Uint8Array[] {
    this.#endPiece();
    this.#releaseSlab();
    const pieces = this.#pieces;
    this.#pieces = [];
    this.bytes = 0;
    return pieces;
  }

  #add(piece: Uint8Array): void {
    if (piece.length > COPIED_BYTES_MAX) {
      this.#endPiece();
      this.#pieces.push(piece);
    } else if (piece.length > 0) {
      this.#reserve(piece.length);
      this.#slab.set(piece, this.#to);
      this.#to += piece.length;
    }
  }

  #reserve(bytes: number): void {
    if (this.#to + bytes <= this.#slab.length) return;
    this.#endPiece();
    const pooled = slabs.pop();
    this.#slab = pooled && pooled.length >= bytes ? pooled : Buffer.allocUnsafeSlow(SLAB_BYTES);
    this.#from = this.#to = 0;
  }

  #releaseSlab(): void {
    if (this.#slab.length - this.#to >= SLAB_LEFT_BYTES_MIN && slabs.length < SLABS_MAX) slabs.push(this.#slab.subarray(this.#to));
    this.#slab = NO_SLAB;
    this.#from = this.#to = 0;
  }

  #endPiece(): void {
    if (this.#to > this.#from) this.#pieces.push(this.#slab.subarray(this.#from, this.#to));
    this.#from = this.#to;
  }
}

export function byteLength(attachment: OutgoingFrame['attachment']): number {
  if (attachment === undefined) return 0;
  if (attachment instanceof Uint8Array) return attachment.length;
  let bytes = 0;
  for (const piece of attachment) bytes += piece.length;
  return bytes;
}
