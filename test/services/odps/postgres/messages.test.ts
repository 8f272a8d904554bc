import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { ByteWriter } from '../../../../services/odps/postgres/byte-writer.ts';
import { type ClientMessage, readClientMessage } from '../../../../services/odps/postgres/client-messages.ts';
import { MessageFrames } from '../../../../services/odps/postgres/message-frames.ts';
import { readStartMessage } from '../../../../services/odps/postgres/start-messages.ts';

type Bind = Extract<ClientMessage, { kind: 'bind' }>;

const name = fc.string({ unit: 'grapheme' }).map((text) => text.replaceAll('\0', ''));
const formats = fc.array(fc.constantFrom(0, 1), { maxLength: 5 });
const bind: fc.Arbitrary<Bind> = fc.record({
  kind: fc.constant('bind' as const),
  portal: name,
  statement: name,
  formats,
  values: fc.array(fc.option(fc.uint8Array({ maxLength: 20 }).map((bytes) => Buffer.from(bytes))), { maxLength: 5 }),
  resultFormats: formats,
});

/** As a client writes it. */
function writeBind({ portal, statement, formats, values, resultFormats }: Bind): Buffer {
  const to = new ByteWriter();
  to.text('B');
  to.withLength(() => {
    to.cString(portal);
    to.cString(statement);
    to.int16(formats.length);
    for (const format of formats) to.int16(format);
    to.int16(values.length);
    for (const value of values) {
      if (value) to.withLength(() => to.bytes(value));
      else to.int32(-1);
    }
    to.int16(resultFormats.length);
    for (const format of resultFormats) to.int16(format);
  }, 4);
  return to.take();
}

describe('messages of a client', () => {
  test('are read again, wherever the network cuts them', () => {
    fc.assert(
      fc.property(fc.array(bind, { minLength: 1, maxLength: 4 }), fc.integer({ min: 1, max: 50 }), (messages, chunk) => {
        const bytes = Buffer.concat(messages.map(writeBind));
        const frames = new MessageFrames();
        const read: ClientMessage[] = [];
        for (let at = 0; at < bytes.length; at += chunk) {
          frames.add(bytes.subarray(at, at + chunk));
          for (let frame = frames.next(true, 1_000_000); frame; frame = frames.next(true, 1_000_000))
            read.push(readClientMessage(frame.type, frame.body));
        }
        expect([read, frames.waiting]).toEqual([messages, 0]);
      }),
    );
  });

  test('with any bytes are read or refused, and never crash the server', () => {
    fc.assert(
      fc.property(fc.constantFrom(...'QPBDCEpHSXdcfZ'), fc.uint8Array({ maxLength: 40 }), (type, bytes) => {
        try {
          expect(readClientMessage(type, Buffer.from(bytes))).toHaveProperty('kind');
        } catch (error) {
          expect(error).toMatchObject({ sqlState: '08P01' });
        }
      }),
    );
  });

  test('are skipped if they are too long, and the others are read', () => {
    fc.assert(
      fc.property(fc.array(bind, { maxLength: 6 }), fc.integer({ min: 1, max: 300 }), fc.nat(200), (messages, chunk, bytesMax) => {
        const bytes = Buffer.concat(messages.map(writeBind));
        const frames = new MessageFrames();
        const read: unknown[] = [];
        for (let at = 0; at < bytes.length; at += chunk) {
          frames.add(bytes.subarray(at, at + chunk));
          for (let frame = frames.next(true, bytesMax, 'skip'); frame; frame = frames.next(true, bytesMax, 'skip'))
            read.push(frame.skippedBytes ? 'skipped' : readClientMessage(frame.type, frame.body));
        }
        expect(read).toEqual(messages.map((message) => (writeBind(message).length - 1 > bytesMax ? 'skipped' : message)));
      }),
    );
  });

  test('are refused by their length, before their bytes have come', () => {
    const frames = new MessageFrames();
    frames.add(Buffer.from([0x51, 0x7f, 0xff, 0xff, 0xff]));
    expect(() => frames.next(true, 1_000)).toThrow(expect.objectContaining({ sqlState: '08P01' }));
  });
});

test('the first message has the parameters of the connection', () => {
  const to = new ByteWriter();
  to.int32(196_608);
  for (const each of ['user', 'ann', 'database', 'a', '']) to.cString(each);
  const parameters = new Map([
    ['user', 'ann'],
    ['database', 'a'],
  ]);
  expect(readStartMessage(to.take())).toEqual({ kind: 'start', minor: 0, parameters });
});
