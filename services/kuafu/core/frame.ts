/**
 * The unit of transmission: a fixed header of 16 bytes, a MessagePack body, and an attachment of raw bytes. All numbers are big-endian.
 *
 * - Offset 0, 4 bytes: `frameBytes`, the size of the whole frame, header included.
 * - Offset 4, 1 byte: `kind`.
 * - Offset 5, 1 byte: `flags`. 1: the caller compressed body and attachment (see server/unpack.ts). 2: high priority. 4: low priority. 8, in a
 *   request: the server may compress its reply. Other bits are zero.
 * - Offset 6, 2 bytes: `number`. In a request: the credential slot, or 0. In `data`: the message's sequence number in its stream and direction, from
 *   0. In `end` and in a stream's reply: the count of messages in that direction. Both are modulo 65536. Otherwise zero.
 * - Offset 8, 4 bytes: the call `id`, chosen by the caller; 0 for frames outside a call. In `identify`: the slot for the credentials.
 * - Offset 12, 4 bytes: `bodyBytes`. The rest of the frame is the attachment.
 */
export const HEADER_BYTES = 16;
/** Both ends keep a whole frame in memory. Callers must split data larger than 64 MiB. */
export const FRAME_BYTES_MAX = 64 * 1024 * 1024;
/** Decoding blocks the event loop, about 50 ms for 8 MiB, and the objects are many times as large. Put bulk data into the attachment. */
export const BODY_BYTES_MAX = 8 * 1024 * 1024;
/** The maximum size of a frame before the peer has sent its hello (the handshake frame). */
export const HELLO_BYTES_MAX = 4 * 1024;

export const FRAME_KINDS = {
  hello: 1,
  request: 2,
  reply: 3,
  error: 4,
  cancel: 5,
  ping: 6,
  pong: 7,
  goAway: 8,
  data: 9,
  end: 10,
  credit: 11,
  identify: 12,
} as const;
export type FrameKind = (typeof FRAME_KINDS)[keyof typeof FRAME_KINDS];
const KIND_MAX = FRAME_KINDS.identify;

export const FLAGS = { compressed: 1, high: 2, low: 4, compressReply: 8 } as const;
const FLAGS_ALL = FLAGS.compressed | FLAGS.high | FLAGS.low | FLAGS.compressReply;

export interface Frame {
  readonly kind: FrameKind;
  readonly flags: number;
  readonly number: number;
  readonly id: number;
  /** May be a view of a read buffer: only valid until the function that got the frame returns. */
  readonly body: Buffer;
  /** A separate buffer: valid as long as it is referenced. */
  readonly attachment: Buffer;
}

export interface FrameHeader {
  kind: FrameKind;
  flags: number;
  number: number;
  id: number;
  bodyBytes: number;
  attachmentBytes: number;
}

export interface FrameLimits {
  frameBytesMax: number;
  bodyBytesMax: number;
  /** A larger frame is read and dropped, and its sender gets an error. @default no limit */
  keptBytesMax?: number;
}

export const FRAME_LIMITS: FrameLimits = { frameBytesMax: FRAME_BYTES_MAX, bodyBytesMax: BODY_BYTES_MAX };
/** Limits for a peer that must authenticate and has not done so yet: the calls that it may make are small. */
export const UNAUTHENTICATED_LIMITS: FrameLimits = { ...FRAME_LIMITS, keptBytesMax: 64 * 1024 };
export const HELLO_LIMITS: FrameLimits = { frameBytesMax: HELLO_BYTES_MAX, bodyBytesMax: HELLO_BYTES_MAX };

export function writeHeader(target: Buffer, offset: number, header: FrameHeader): void {
  target.writeUInt32BE(HEADER_BYTES + header.bodyBytes + header.attachmentBytes, offset);
  target.writeUInt32BE(((header.kind << 24) | (header.flags << 16) | header.number) >>> 0, offset + 4);
  target.writeUInt32BE(header.id, offset + 8);
  target.writeUInt32BE(header.bodyBytes, offset + 12);
}

/** Returns the header at `offset`, or a description of the error. */
export function readHeader(source: Buffer, offset: number, limits: FrameLimits): FrameHeader | string {
  const frameBytes = source.readUInt32BE(offset);
  const word = source.readUInt32BE(offset + 4);
  const kind = word >>> 24;
  const flags = (word >>> 16) & 0xff;
  const bodyBytes = source.readUInt32BE(offset + 12);
  if (frameBytes > limits.frameBytesMax) return `a frame of ${frameBytes} bytes, the limit is ${limits.frameBytesMax}`;
  if (kind < 1 || kind > KIND_MAX) return `a frame of unknown kind ${kind}`;
  if ((flags & ~FLAGS_ALL) !== 0 || (flags & (FLAGS.high | FLAGS.low)) === (FLAGS.high | FLAGS.low)) return `a frame with flags ${flags}`;
  if (bodyBytes > limits.bodyBytesMax) return `a body of ${bodyBytes} bytes, the limit is ${limits.bodyBytesMax}`;
  if (frameBytes < HEADER_BYTES + bodyBytes) return `a frame of ${frameBytes} bytes with a body of ${bodyBytes}`;
  return {
    kind: kind as FrameKind,
    flags,
    number: word & 0xffff,
    id: source.readUInt32BE(offset + 8),
    bodyBytes,
    attachmentBytes: frameBytes - HEADER_BYTES - bodyBytes,
  };
}

/** Returns why a frame of this size must not be sent, or undefined. */
export function sizeProblem(bodyBytes: number, attachmentBytes: number, limits: FrameLimits = FRAME_LIMITS): string | undefined {
  if (bodyBytes > limits.bodyBytesMax)
    return `a body of ${bodyBytes} bytes, the limit is ${limits.bodyBytesMax}; bulk belongs in the attachment`;
  const frameBytes = HEADER_BYTES + bodyBytes + attachmentBytes;
  if (frameBytes > limits.frameBytesMax) return `a frame of ${frameBytes} bytes, the limit is ${limits.frameBytesMax}`;
  return undefined;
}
