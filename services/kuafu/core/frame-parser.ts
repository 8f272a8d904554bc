import { FRAME_LIMITS, type Frame, type FrameHeader, type FrameLimits, HEADER_BYTES, readHeader } from './frame.ts';
import type { PartialFrameBudget } from './partial-frame-budget.ts';

const EMPTY = Buffer.alloc(0);
/** Initial buffer size for an incomplete frame when memory is short. It grows fourfold each time it is full. */
const FIRST_BYTES = 256 * 1024;
const GROWTH = 4;

/**
 * Why a frame was read but discarded. `unknown`: its sender is not authenticated yet, and it exceeds `limits.keptBytesMax`. `full`: the memory budget
 * for incomplete frames is exhausted.
 */
export type DropCause = 'unknown' | 'full';

/**
 * Splits a stream of bytes into frames: a header, a MessagePack body and an attachment of raw bytes (frame.ts).
 *
 * There are two ways to add bytes. `push` takes bytes from a reused read buffer, and copies what must be kept. While an attachment is being received,
 * `target` returns the buffer for its next bytes; the caller can read into it directly and then call `advance`, without a copy. An attachment's
 * buffer is allocated once with its final size, and belongs to the receiver of the frame.
 *
 * A header only claims a size, and sending 16 bytes is cheap. So memory for an incomplete frame is reserved in a budget before it is allocated: all
 * at once if less than half of the budget is used, otherwise in growing steps, each copied to the next. A frame that does not fit is read to its end
 * and dropped; its sender gets an error, and the stream continues.
 *
 * Invariants: 1. `#heldBytes` is the size of the current buffers, and is reserved in the budget; 2. while a frame is being dropped, there are no
 * buffers; 3. an attachment has no buffer before its body is complete, so `target` never receives bytes of a body.
 *
 * After a protocol violation the parser stops, because the following bytes have no meaning.
 */
export class FrameParser {
  /** Memory budget for incomplete frames; undefined for no limit. */
  budget: PartialFrameBudget | undefined;
  #limits: FrameLimits;
  readonly #onFrame: (frame: Frame) => void;
  readonly #onDropped: (header: FrameHeader, cause: DropCause) => void;
  readonly #allocate: (bytes: number) => Buffer;
  #violation: string | undefined;
  #stopped = false;
  readonly #headerScratch = Buffer.alloc(HEADER_BYTES);
  #headerFilled = 0;
  /** The header of the current, incomplete frame. */
  #header: FrameHeader | undefined;
  #body: Buffer = EMPTY;
  #bodyFilled = 0;
  #attachment: Buffer = EMPTY;
  #attachmentFilled = 0;
  #heldBytes = 0;
  #dropping: DropCause | undefined;
  /** Remaining bytes of the frame that is being dropped. */
  #leftBytes = 0;
  #frames = 0;

  /** `onFrame` gets each complete frame; `onDropped` the header of one that was not kept. */
  constructor(
    onFrame: (frame: Frame) => void,
    options: {
      limits?: FrameLimits;
      allocate?: (bytes: number) => Buffer;
      budget?: PartialFrameBudget;
      onDropped?: (header: FrameHeader, cause: DropCause) => void;
    } = {},
  ) {
    this.#onFrame = onFrame;
    this.#onDropped = options.onDropped ?? (() => {});
    this.#limits = options.limits ?? FRAME_LIMITS;
    this.#allocate = options.allocate ?? Buffer.allocUnsafe;
    this.budget = options.budget;
  }

  /** Changes the limits, also for the current frame. Limits with `keptBytesMax` mean that the peer is not authenticated yet. */
  set limits(limits: FrameLimits) {
    const held = this.#heldBytes;
    const wasUnauthenticated = this.#unauthenticated;
    this.#limits = limits;
    if (held > 0 && wasUnauthenticated !== this.#unauthenticated) {
      this.budget?.release(held, wasUnauthenticated);
      this.#heldBytes = 0;
      if (!this.budget || this.budget.reserve(held, this.#unauthenticated)) this.#heldBytes = held;
      else this.#drop('full');
    }
    const header = this.#header;
    if (header && this.#dropping === undefined && !this.#isWithinLimit(header)) this.#drop('unknown');
  }

  get #unauthenticated(): boolean {
    return this.#limits.keptBytesMax !== undefined;
  }

  /** True between frames. A stream that ends while this is false was truncated. */
  get atBoundary(): boolean {
    return this.#header === undefined && this.#headerFilled === 0;
  }

  /** The number of the incomplete frame in the stream, starting at 1; 0 between frames. */
  get partialFrameNumber(): number {
    return this.atBoundary ? 0 : this.#frames + 1;
  }

  /** The buffer for the next bytes of the stream, if they belong to an attachment of which at least `bytesMin` are missing. */
  target(bytesMin: number): Buffer | undefined {
    if (this.#attachment.length - this.#attachmentFilled < bytesMin) return undefined;
    return this.#attachment.subarray(this.#attachmentFilled);
  }

  /** The next `bytes` bytes of the stream were written to the target. Returns a description of the error if the stream is invalid. */
  advance(bytes: number): string | undefined {
    if (this.#stopped) return undefined;
    // The frame may have been dropped after `target` handed out its buffer.
    if (this.#dropping !== undefined) this.#skip(bytes);
    else {
      this.#attachmentFilled += bytes;
      this.#settle();
    }
    return this.#violation;
  }

  /** Adds the next bytes of the stream. Returns a description of the error if the stream is invalid. */
  push(chunk: Buffer): string | undefined {
    const end = chunk.length;
    let at = 0;
    while (at < end && this.#violation === undefined && !this.#stopped) {
      if (this.#header !== undefined) {
        at += this.#fill(chunk, at);
        continue;
      }
      let header: FrameHeader | string;
      if (this.#headerFilled === 0 && end - at >= HEADER_BYTES) {
        header = readHeader(chunk, at, this.#limits);
        at += HEADER_BYTES;
      } else {
        const copied = chunk.copy(this.#headerScratch, this.#headerFilled, at, at + HEADER_BYTES - this.#headerFilled);
        this.#headerFilled += copied;
        at += copied;
        if (this.#headerFilled < HEADER_BYTES) return undefined;
        this.#headerFilled = 0;
        header = readHeader(this.#headerScratch, 0, this.#limits);
      }
      if (typeof header === 'string') return (this.#violation = header);
      const { bodyBytes, attachmentBytes } = header;
      if (end - at < bodyBytes + attachmentBytes || !this.#isWithinLimit(header)) {
        this.#begin(header);
        continue;
      }
      const body = chunk.subarray(at, at + bodyBytes);
      let attachment: Buffer | undefined = EMPTY;
      if (attachmentBytes > 0) {
        attachment = this.#tryAllocate(attachmentBytes);
        if (!attachment) break;
        chunk.copy(attachment, 0, at + bodyBytes, at + bodyBytes + attachmentBytes);
      }
      at += bodyBytes + attachmentBytes;
      this.#frames++;
      this.#onFrame({ kind: header.kind, flags: header.flags, number: header.number, id: header.id, body, attachment });
    }
    return this.#violation;
  }

  stop(): void {
    this.#stopped = true;
    this.#releaseBuffers();
  }

  #isWithinLimit({ bodyBytes, attachmentBytes }: FrameHeader): boolean {
    return HEADER_BYTES + bodyBytes + attachmentBytes <= (this.#limits.keptBytesMax ?? Number.POSITIVE_INFINITY);
  }

  #begin(header: FrameHeader): void {
    this.#header = header;
    if (!this.#isWithinLimit(header)) this.#drop('unknown');
    else this.#settle();
  }

  /** Consumes bytes for the current frame, and returns how many. */
  #fill(chunk: Buffer, at: number): number {
    if (this.#dropping !== undefined) return this.#skip(chunk.length - at);
    const inBody = this.#bodyFilled < this.#header!.bodyBytes;
    const copied = inBody ? chunk.copy(this.#body, this.#bodyFilled, at) : chunk.copy(this.#attachment, this.#attachmentFilled, at);
    if (inBody) this.#bodyFilled += copied;
    else this.#attachmentFilled += copied;
    this.#settle();
    return copied;
  }

  /** After bytes were added: completes the frame, or provides a buffer for the next bytes. */
  #settle(): void {
    const { bodyBytes, attachmentBytes } = this.#header!;
    if (this.#bodyFilled < bodyBytes) {
      if (this.#bodyFilled === this.#body.length) this.#body = this.#grown(this.#body, bodyBytes, Buffer.allocUnsafe);
    } else if (this.#attachmentFilled < attachmentBytes) {
      if (this.#attachmentFilled === this.#attachment.length)
        this.#attachment = this.#grown(this.#attachment, attachmentBytes, this.#allocate);
    } else this.#emit();
  }

  /** Returns a larger buffer with the same content; EMPTY if there is no space, and then the frame is dropped. */
  #grown(full: Buffer, wholeBytes: number, allocate: (bytes: number) => Buffer): Buffer {
    const atOnce = !this.budget || this.budget.canReserveUpFront(wholeBytes - full.length);
    const bytes = atOnce ? wholeBytes : Math.min(wholeBytes, Math.max(FIRST_BYTES, GROWTH * full.length));
    if (this.budget && !this.budget.reserve(bytes - full.length, this.#unauthenticated)) {
      this.#drop('full');
      return EMPTY;
    }
    this.#heldBytes += bytes - full.length;
    const larger = this.#tryAllocate(bytes, allocate);
    if (!larger) return EMPTY;
    full.copy(larger);
    return larger;
  }

  #tryAllocate(bytes: number, allocate = this.#allocate): Buffer | undefined {
    try {
      return allocate(bytes);
    } catch {
      this.#releaseBuffers();
      this.#violation = `a frame for which there is no memory: ${bytes} bytes`;
      return undefined;
    }
  }

  #drop(cause: DropCause): void {
    const { bodyBytes, attachmentBytes } = this.#header!;
    this.#leftBytes = bodyBytes + attachmentBytes - this.#bodyFilled - this.#attachmentFilled;
    this.#releaseBuffers();
    this.#dropping = cause;
  }

  #skip(bytes: number): number {
    const skipped = Math.min(bytes, this.#leftBytes);
    this.#leftBytes -= skipped;
    if (this.#leftBytes > 0) return skipped;
    const header = this.#header!;
    const cause = this.#dropping!;
    this.#header = undefined;
    this.#dropping = undefined;
    this.#frames++;
    this.#onDropped(header, cause);
    return skipped;
  }

  #emit(): void {
    const { kind, flags, number, id } = this.#header!;
    const body = this.#body;
    const attachment = this.#attachment;
    this.#header = undefined;
    this.#releaseBuffers();
    this.#frames++;
    this.#onFrame({ kind, flags, number, id, body, attachment });
  }

  #releaseBuffers(): void {
    this.budget?.release(this.#heldBytes, this.#unauthenticated);
    this.#heldBytes = 0;
    this.#body = EMPTY;
    this.#bodyFilled = 0;
    this.#attachment = EMPTY;
    this.#attachmentFilled = 0;
  }
}
