import { Socket } from 'node:net';
import { takeAttachmentBuffer } from '../buffers.ts';
import { type Frame, type FrameHeader, type FrameLimits, HELLO_LIMITS } from '../core/frame.ts';
import { type DropCause, FrameParser } from '../core/frame-parser.ts';
import type { PartialFrameBudget } from '../core/partial-frame-budget.ts';
import { totals } from '../meter.ts';

/**
 * Reads RPC frames from a socket without allocating a buffer for each read.
 *
 * A Node socket with `data` events allocates 64 KiB for each read, and at several hundred MB/s the garbage collector does little else. With `onread`,
 * the socket asks for a buffer: either the current frame's attachment (its raw payload), or one scratch buffer that all sockets of the process share,
 * because the data is parsed before the next read.
 */
const SCRATCH = Buffer.allocUnsafeSlow(64 * 1024);
/** A read goes directly into an attachment only from this size on. For smaller ones, copying costs less than an additional system call. */
const DIRECT_BYTES_MIN = 16 * 1024;

export class FrameReader {
  receivedBytes = 0;
  readonly #parser: FrameParser;
  #direct = false;
  #onFrame!: (frame: Frame) => void;
  #onViolation!: (problem: string) => void;
  #onDropped: (header: FrameHeader, cause: DropCause) => void = () => {};
  /** The option `onread` of a socket. */
  readonly onread: { buffer: () => Uint8Array; callback: (bytes: number, buffer: Uint8Array) => boolean };

  constructor() {
    this.#parser = new FrameParser((frame) => this.#onFrame(frame), {
      limits: HELLO_LIMITS,
      allocate: takeAttachmentBuffer,
      onDropped: (header, cause) => this.#onDropped(header, cause),
    });
    this.onread = {
      buffer: () => {
        const target = this.#parser.target(DIRECT_BYTES_MIN);
        this.#direct = target !== undefined;
        return target ?? SCRATCH;
      },
      callback: (bytes) => {
        if (this.#direct) {
          this.receivedBytes += bytes;
          totals.bytesIn += bytes;
          const violation = this.#parser.advance(bytes);
          if (violation !== undefined) this.#onViolation(violation);
        } else this.read(SCRATCH.subarray(0, bytes));
        return true;
      },
    };
  }

  get atBoundary(): boolean {
    return this.#parser.atBoundary;
  }

  /** The position of the incomplete frame in the stream, counting frames from 1; 0 between frames. */
  get partialFrameNumber(): number {
    return this.#parser.partialFrameNumber;
  }

  set limits(limits: FrameLimits) {
    this.#parser.limits = limits;
  }

  set budget(budget: PartialFrameBudget | undefined) {
    this.#parser.budget = budget;
  }

  /** Call it before the first read. */
  start(
    onFrame: (frame: Frame) => void,
    onViolation: (problem: string) => void,
    onDropped: (header: FrameHeader, cause: DropCause) => void = () => {},
  ): void {
    this.#onFrame = onFrame;
    this.#onViolation = onViolation;
    this.#onDropped = onDropped;
  }

  stop(): void {
    this.#parser.stop();
  }

  read(chunk: Buffer): void {
    this.receivedBytes += chunk.length;
    totals.bytesIn += chunk.length;
    const violation = this.#parser.push(chunk);
    if (violation !== undefined) this.#onViolation(violation);
  }
}

/**
 * Makes a socket that a server has accepted (with `pauseOnConnect`) read into the reader's buffers. Node supports `onread` only for outgoing
 * connections, so the handle is moved to a new Socket. If a version of Node lacks the required internals, the accepted socket is used unchanged,
 * which is slower.
 */
export function adoptAcceptedSocket(
  accepted: Socket,
  reader: { readonly onread: FrameReader['onread']; read(chunk: Buffer): void },
): Socket {
  const handle = (accepted as { _handle?: { useUserBuffer?: unknown } })._handle;
  if (typeof handle?.useUserBuffer !== 'function') {
    accepted.on('data', (chunk: Buffer) => reader.read(chunk));
    accepted.resume();
    return accepted;
  }
  (accepted as { _handle?: unknown })._handle = null;
  accepted.destroy(); // without its handle, this only updates the server's connection count
  return new Socket({ handle, onread: reader.onread, readable: true, writable: true } as ConstructorParameters<typeof Socket>[0]);
}

/**
 * Like `adoptAcceptedSocket`, for a socket that is already being read and cannot be moved, such as the server side of a TLS connection, which is
 * bound to its session. Node stores each socket's read buffer under three symbols, which can be set. Without them, the socket is read as usual.
 */
export function redirectReads(socket: Socket, reader: FrameReader): void {
  const { _handle: handle } = socket as { _handle?: { useUserBuffer?: (buffer: Uint8Array) => void } };
  const [buffer, generator, callback] = ['kBuffer', 'kBufferGen', 'kBufferCb'].map((name) =>
    Object.getOwnPropertySymbols(socket).find(({ description }) => description === name),
  );
  if (!buffer || !generator || !callback || typeof handle?.useUserBuffer !== 'function') {
    socket.on('data', (chunk: Buffer) => reader.read(chunk));
    return;
  }
  // First pass on the data that has already arrived.
  for (let chunk = socket.read(); chunk !== null; chunk = socket.read()) reader.read(chunk);
  const first = reader.onread.buffer();
  Object.assign(socket, { [buffer]: first, [generator]: reader.onread.buffer, [callback]: reader.onread.callback });
  handle.useUserBuffer(first);
  socket.resume();
}
