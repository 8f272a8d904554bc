import { Packr } from 'msgpackr';
import { messageOf } from '../base/errors.ts';
import { messageProblem } from './core/message-bounds.ts';

/**
 * Encodes and decodes the bodies of RPC frames as plain MessagePack that any language can read: no records, and no extensions except the timestamp.
 * `undefined` is omitted as a field and becomes nil in an array. Binaries are copied, so that they do not pin the socket's read buffer.
 */
const packr = new Packr({
  useRecords: false,
  encodeUndefinedAsNil: true,
  int64AsType: 'auto',
  copyBuffers: true,
  // biome-ignore lint/suspicious/noExplicitAny: the option is there, its type is not
  ...({ skipValues: [undefined] } as any),
});

const NOTHING = Buffer.alloc(0);

/** An empty body means that there is no value. */
export function encodeBody(value: unknown): Buffer {
  return value === undefined ? NOTHING : packr.pack(value);
}

/** Throws an Error with the reason if the body is invalid. */
export function decodeBody(body: Buffer): unknown {
  if (body.length === 0) return undefined;
  const problem = messageProblem(body);
  if (problem !== undefined) throw new Error(problem);
  return packr.unpack(backingBufferOf(body), { start: body.byteOffset, end: body.byteOffset + body.length });
}

export function tryDecodeBody(body: Buffer): { readonly value: unknown; readonly problem: string | undefined } {
  try {
    return { value: decodeBody(body), problem: undefined };
  } catch (error) {
    return { value: undefined, problem: messageOf(error) };
  }
}

export function goAwayReason(frame: { body: Buffer }): string {
  let body: unknown;
  try {
    body = decodeBody(frame.body);
  } catch {
    // an undecodable body gives no reason
  }
  return String((body as { reason?: unknown } | undefined)?.reason ?? 'no reason given');
}

let backingBuffer: Buffer = Buffer.alloc(0);

/**
 * Returns the whole ArrayBuffer behind `body` as one cached Buffer. The decoder creates a DataView for each new buffer, which costs as much as
 * decoding a small body.
 */
function backingBufferOf(body: Buffer): Buffer {
  if (body.buffer !== backingBuffer.buffer) backingBuffer = Buffer.from(body.buffer);
  return backingBuffer;
}
