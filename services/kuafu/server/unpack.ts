import { constants, inflateRawSync } from 'node:zlib';
import { recycleAttachment } from '../buffers.ts';
import { FLAGS, type Frame } from '../core/frame.ts';

/**
 * Decompresses RPC frames. Callers may compress theirs; Feitian's own client does not. A compressed frame has a body of 8 bytes: the uncompressed
 * sizes of the original body and attachment. Its attachment is both of them, concatenated, as one raw DEFLATE stream (RFC 1951). The sizes are
 * checked first and bound the output, which prevents decompression bombs.
 */
const SIZES_BYTES = 8;
/** Decompressing this much blocks the event loop for 19 ms, about as long as decoding the largest body. */
export const UNPACKED_BYTES_MAX = 8 * 1024 * 1024;

export const isCompressed = (frame: Frame): boolean => (frame.flags & FLAGS.compressed) !== 0;

/** Returns the decompressed frame, or a description of the error. */
export function decompressFrame(frame: Frame): Frame | string {
  if (frame.body.length !== SIZES_BYTES) return `a compressed frame whose sizes take ${frame.body.length} bytes`;
  const bodyBytes = frame.body.readUInt32BE(0);
  const attachmentBytes = frame.body.readUInt32BE(4);
  const bytes = bodyBytes + attachmentBytes;
  if (bytes === 0) return 'a compressed frame of nothing';
  if (bytes > UNPACKED_BYTES_MAX) return `a compressed frame of ${bytes} bytes, the limit is ${UNPACKED_BYTES_MAX}`;
  let whole: Buffer;
  let readBytes: number;
  try {
    // Allow one extra byte, to detect output longer than the declared size.
    const options = { info: true, maxOutputLength: bytes + 1, chunkSize: Math.max(constants.Z_MIN_CHUNK, bytes + 1) } as const;
    const unpacked = inflateRawSync(frame.attachment, options) as unknown as { buffer: Buffer; engine: { bytesWritten: number } };
    whole = unpacked.buffer;
    readBytes = unpacked.engine.bytesWritten;
  } catch {
    return `a compressed frame that is cut, damaged, or larger than the ${bytes} bytes it says`;
  }
  const moreBytes = frame.attachment.length - readBytes;
  recycleAttachment(frame.attachment);
  if (moreBytes > 0) return `a compressed frame with ${moreBytes} bytes behind its end`;
  if (whole.length !== bytes) return `a compressed frame of ${whole.length} bytes that says ${bytes}`;
  const flags = frame.flags & ~FLAGS.compressed;
  return { ...frame, flags, body: whole.subarray(0, bodyBytes), attachment: whole.subarray(bodyBytes) };
}
