/**
 * Frames describe the records in a chunk of a `log` file, so that a chunk server knows them after a crash.
 *
 * Records arrive in calls: one writer, one sequence number, some bytes. The primary replica combines calls into a batch. Each replica writes the
 * batch's bytes to the chunk file's data area, and a frame that describes them behind that area. Both are in one file, so one sync covers them. After
 * a crash, the chunk ends with the last frame that is valid, follows the previous one, and matches its data. So the chunk never ends within a call,
 * and never has a call whose number is unknown.
 */
import type { Crc } from './blocks.ts';

export interface LogCall {
  readonly writer: string;
  /** The writer's own call counter. */
  readonly sequence: number;
  readonly length: number;
}

export interface LogFrame {
  /** Offset of the batch in the chunk. */
  readonly offset: number;
  readonly length: number;
  /** CRC32C of the batch's bytes. */
  readonly dataCrc: number;
  readonly calls: readonly LogCall[];
}

const MAGIC = 0x6d_72_66_6c; // "lfrm"
const HEAD_BYTES = 24;
const CALL_BYTES = 13;
const TRAILER_BYTES = 4;

export function encodeFrame({ offset, length, dataCrc, calls }: LogFrame, crc: Crc): Uint8Array {
  const encoder = new TextEncoder();
  const writers = calls.map(({ writer }) => encoder.encode(writer));
  const size = HEAD_BYTES + writers.reduce((sum, writer) => sum + CALL_BYTES + writer.length, 0) + TRAILER_BYTES;
  const bytes = new Uint8Array(size);
  const view = new DataView(bytes.buffer);
  view.setUint32(0, MAGIC, true);
  view.setUint32(4, size, true);
  view.setUint32(8, offset, true);
  view.setUint32(12, length, true);
  view.setUint32(16, dataCrc, true);
  view.setUint32(20, calls.length, true);
  let at = HEAD_BYTES;
  calls.forEach((call, i) => {
    const writer = writers[i]!;
    view.setUint8(at, writer.length);
    view.setFloat64(at + 1, call.sequence, true);
    view.setUint32(at + 9, call.length, true);
    bytes.set(writer, at + CALL_BYTES);
    at += CALL_BYTES + writer.length;
  });
  view.setUint32(size - TRAILER_BYTES, crc(bytes.subarray(0, size - TRAILER_BYTES)), true);
  return bytes;
}

/** Reads frames from the start of `bytes` up to the first that is invalid or out of order, and returns them with their total size. */
export function decodeFrames(bytes: Uint8Array, crc: Crc): { frames: LogFrame[]; bytes: number } {
  const frames: LogFrame[] = [];
  let at = 0;
  let end = 0;
  for (;;) {
    const frame = decodeFrame(bytes.subarray(at), crc);
    if (!frame || frame.offset !== end) return { frames, bytes: at };
    const { size, ...rest } = frame;
    frames.push(rest);
    at += size;
    end += frame.length;
  }
}

function decodeFrame(bytes: Uint8Array, crc: Crc): (LogFrame & { size: number }) | undefined {
  if (bytes.length < HEAD_BYTES + TRAILER_BYTES) return undefined;
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  const size = view.getUint32(4, true);
  if (view.getUint32(0, true) !== MAGIC || size > bytes.length || size < HEAD_BYTES + TRAILER_BYTES) return undefined;
  if (view.getUint32(size - TRAILER_BYTES, true) !== crc(bytes.subarray(0, size - TRAILER_BYTES))) return undefined;
  const decoder = new TextDecoder();
  const calls: LogCall[] = [];
  let at = HEAD_BYTES;
  for (let i = 0; i < view.getUint32(20, true); i++) {
    const writerBytes = view.getUint8(at);
    const writer = decoder.decode(bytes.subarray(at + CALL_BYTES, at + CALL_BYTES + writerBytes));
    calls.push({ writer, sequence: view.getFloat64(at + 1, true), length: view.getUint32(at + 9, true) });
    at += CALL_BYTES + writerBytes;
  }
  const [offset, length, dataCrc] = [view.getUint32(8, true), view.getUint32(12, true), view.getUint32(16, true)];
  return { size, offset, length, dataCrc, calls };
}

/** Each writer's mark: the sequence number and offset of its last call in the first `length` bytes. */
export function marksOf(frames: readonly LogFrame[], length: number): { writer: string; sequence: number; offset: number }[] {
  const marks = new Map<string, { writer: string; sequence: number; offset: number }>();
  for (const frame of frames) {
    let { offset } = frame;
    for (const call of frame.calls) {
      if (offset < length) marks.set(call.writer, { writer: call.writer, sequence: call.sequence, offset });
      offset += call.length;
    }
  }
  return [...marks.values()];
}
