import { crc32c } from '@node-rs/crc32';

/**
 * The format of log segments and snapshots: a header, followed by frames. A frame is written at once, so a crash can damage only the last one of
 * a file.
 *
 *   header   8 bytes   type of the file and version of its format
 *            8         salt: random, so that frames copied from another file are never valid here
 *            4         CRC32C of the two, because with a wrong salt all frames would look damaged
 *   frame    4         magic
 *            4         payloadBytes
 *            4         CRC32C over salt, payloadBytes and payload
 *            n         payload
 *
 * Numbers are big-endian.
 */
export const FILE_HEADER_BYTES = 20;
export const FRAME_HEADER_BYTES = 12;
export const SALT_BYTES = 8;
const KIND_BYTES = 8;
const CHECKED_BYTES = 16;
const FRAME_MAGIC = 0x4e75_7746; // "NuwF"
/** Larger than any frame that is written (see FRAME_BYTES in record.ts and snapshot-file.ts), so a greater length means damage. */
const PAYLOAD_BYTES_MAX = 64 * 1024 * 1024;

export function fileHeader(kind: string, salt: Uint8Array): Buffer {
  const header = Buffer.alloc(FILE_HEADER_BYTES);
  header.write(kind.padEnd(KIND_BYTES), 'latin1');
  header.set(salt, KIND_BYTES);
  header.writeUInt32BE(crc32c(header.subarray(0, CHECKED_BYTES)), CHECKED_BYTES);
  return header;
}

/** The salt of a file, or undefined if the file has another type or a damaged header. */
export function saltOf(file: Buffer, kind: string): Buffer | undefined {
  if (file.length < FILE_HEADER_BYTES || file.toString('latin1', 0, KIND_BYTES) !== kind.padEnd(KIND_BYTES)) return undefined;
  if (crc32c(file.subarray(0, CHECKED_BYTES)) !== file.readUInt32BE(CHECKED_BYTES)) return undefined;
  return file.subarray(KIND_BYTES, CHECKED_BYTES);
}

export function frameOf(payload: Uint8Array, salt: Uint8Array): Buffer {
  const frame = Buffer.allocUnsafe(FRAME_HEADER_BYTES + payload.length);
  frame.writeUInt32BE(FRAME_MAGIC, 0);
  frame.writeUInt32BE(payload.length, 4);
  frame.writeUInt32BE(checksum(salt, frame.subarray(4, 8), payload), 8);
  frame.set(payload, FRAME_HEADER_BYTES);
  return frame;
}

function checksum(salt: Uint8Array, length: Uint8Array, payload: Uint8Array): number {
  return crc32c(payload, crc32c(length, crc32c(salt)));
}

/** Length of the payload according to the frame at `offset`; undefined if no frame starts there. */
export function payloadBytesAt(file: Buffer, offset: number): number | undefined {
  if (file.readUInt32BE(offset) !== FRAME_MAGIC) return undefined;
  const payloadBytes = file.readUInt32BE(offset + 4);
  return payloadBytes > PAYLOAD_BYTES_MAX ? undefined : payloadBytes;
}

/** The payload of the frame at `offset`, or undefined if there is no complete and intact frame. */
export function payloadAt(file: Buffer, offset: number, salt: Uint8Array): Buffer | undefined {
  const begin = offset + FRAME_HEADER_BYTES;
  if (begin > file.length) return undefined;
  const payloadBytes = payloadBytesAt(file, offset);
  if (payloadBytes === undefined || begin + payloadBytes > file.length) return undefined;
  const payload = file.subarray(begin, begin + payloadBytes);
  return file.readUInt32BE(offset + 8) === checksum(salt, file.subarray(offset + 4, offset + 8), payload) ? payload : undefined;
}

export interface Scan {
  payloads: Buffer[];
  /** Where the last intact frame ends. */
  endOffset: number;
  /** What follows: nothing, an incomplete frame from a crash, or damage with intact frames after it. */
  after: 'nothing' | 'torn' | 'damage';
}

const MAGIC_BYTES = Buffer.from([0x4e, 0x75, 0x77, 0x46]);

/**
 * All frames from `offset` on. A crash leaves at most one damaged frame at the end, because the next frame is written only after this one was
 * synced. So an intact frame after a damaged one means that the damaged one was complete and had been acknowledged.
 */
export function scanFrames(file: Buffer, salt: Uint8Array, offset = FILE_HEADER_BYTES): Scan {
  const payloads: Buffer[] = [];
  let endOffset = offset;
  for (;;) {
    if (endOffset === file.length) return { payloads, endOffset, after: 'nothing' };
    const payload = payloadAt(file, endOffset, salt);
    if (!payload) break;
    payloads.push(payload);
    endOffset += FRAME_HEADER_BYTES + payload.length;
  }
  for (let at = file.indexOf(MAGIC_BYTES, endOffset + 1); at !== -1; at = file.indexOf(MAGIC_BYTES, at + 1)) {
    if (payloadAt(file, at, salt)) return { payloads, endOffset, after: 'damage' };
  }
  return { payloads, endOffset, after: 'torn' };
}
