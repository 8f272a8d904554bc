import { deflateRawSync } from 'node:zlib';
import { afterEach, describe, expect, test } from 'vitest';
import { createKuafuClient } from '../../../services/kuafu/client.ts';
import { encodeBody } from '../../../services/kuafu/codec.ts';
import type { KuafuServer } from '../../../services/kuafu/contract.ts';
import { FLAGS, FRAME_KINDS, FRAME_LIMITS, type Frame } from '../../../services/kuafu/core/frame.ts';
import { MAGIC, VERSION } from '../../../services/kuafu/core/messages.ts';
import { decompressFrame } from '../../../services/kuafu/server/unpack.ts';
import { serve } from '../../../services/kuafu/server.ts';
import type { Channel } from '../../../services/kuafu/transport.ts';
import { tcpTransport } from '../../../services/kuafu/transports/tcp.ts';
import { EchoHandlers, echoService } from './echo.ts';

const cleanups: (() => unknown)[] = [];
afterEach(async () => {
  for (const cleanup of cleanups.splice(0).reverse()) await cleanup();
});

const NOTHING = Buffer.alloc(0);

async function serveEcho(): Promise<KuafuServer> {
  const server = await serve({ guard: 'none', address: 'tcp://127.0.0.1:0', implementations: [new EchoHandlers().implementation()] });
  cleanups.push(() => server.close({ graceMs: 0 }));
  return server;
}

/** A caller that writes its frames itself, as Feitian's own client compresses none. */
async function greet(address: string): Promise<{ channel: Channel; frames: Frame[]; closed: Promise<void> }> {
  const channel = await tcpTransport.connect(address, new AbortController().signal);
  cleanups.push(() => channel.close());
  const frames: Frame[] = [];
  const closed = new Promise<void>((resolve) =>
    channel.start({
      frame: (frame) => void frames.push({ ...frame, body: Buffer.from(frame.body) }),
      onProtocolViolation() {},
      onClose: () => resolve(),
    }),
  );
  channel.setLimits(FRAME_LIMITS);
  channel.send({ kind: FRAME_KINDS.hello, id: 0, body: encodeBody({ magic: MAGIC, version: VERSION, windowBytes: 1 }) });
  return { channel, frames, closed };
}

describe('a compressed frame', () => {
  const frameOf = (sizes: [number, number], attachment: Buffer): Frame => {
    const body = Buffer.alloc(8);
    body.writeUInt32BE(sizes[0], 0);
    body.writeUInt32BE(sizes[1], 4);
    return { kind: FRAME_KINDS.request, flags: FLAGS.compressed, number: 0, id: 1, body, attachment };
  };
  const packed = (bytes: number): Buffer => deflateRawSync(Buffer.alloc(bytes));

  test.each<[string, Frame, RegExp]>([
    ['says more than any may be', frameOf([0, 0xffff_ffff], packed(10)), /the limit is/],
    ['says more together than any may be', frameOf([5 << 20, 5 << 20], packed(10)), /the limit is/],
    ['says nothing', frameOf([0, 0], packed(10)), /of nothing/],
    ['is larger than it says', frameOf([10, 90], packed(64 << 20)), /larger than the 100 bytes/],
    ['is one byte larger than it says', frameOf([10, 90], packed(101)), /of 101 bytes that says 100/],
    ['is smaller than it says', frameOf([10, 90], packed(99)), /of 99 bytes that says 100/],
    ['is cut', frameOf([0, 10_000], packed(10_000).subarray(0, 10)), /cut/],
    ['is no DEFLATE', frameOf([0, 1_000], Buffer.alloc(100, 0xff)), /damaged/],
    ['is empty', frameOf([0, 1_000], NOTHING), /cut/],
    ['goes on behind its end', frameOf([10, 90], Buffer.concat([packed(100), Buffer.from('more')])), /4 bytes behind its end/],
    ['has no sizes', { ...frameOf([0, 1], packed(1)), body: NOTHING }, /sizes/],
  ])('that %s is refused', (_name, frame, problem) => {
    expect(decompressFrame(frame)).toMatch(problem);
  });

  test('of a call is read as if it had come plain, and the reply is plain', async () => {
    const server = await serveEcho();
    const { channel, frames } = await greet(server.address);
    const request = encodeBody(['echo', 'mirror', 300_000, { pieces: 1 }]);
    const attachment = Buffer.alloc(100_000, 'the same words again, ');
    const flags = FLAGS.compressed | FLAGS.compressReply;
    const packed = frameOf([request.length, attachment.length], deflateRawSync(Buffer.concat([request, attachment])));
    channel.send({ ...packed, flags });
    await expect.poll(() => frames.find(({ kind }) => kind === FRAME_KINDS.reply)).toBeDefined();
    const reply = frames.find(({ kind }) => kind === FRAME_KINDS.reply)!;
    expect(reply.flags).toBe(0);
    expect(reply.attachment.equals(attachment)).toBe(true);
  });

  test('that is a bomb costs its sender the connection, with the reason, and nobody else anything', async () => {
    // Compressing blocks the process for longer than a server waits for a greeting, if the computer is busy.
    const bomb = frameOf([0, 1_000_000], packed(64 << 20));
    const server = await serveEcho();
    const client = createKuafuClient();
    cleanups.push(() => client.close());
    const echo = client.service(echoService, server.address);
    expect(await echo.echo({ text: 'before' })).toEqual({ text: 'before' });
    const { channel, frames, closed } = await greet(server.address);
    channel.send(bomb);
    await closed;
    const reasons = frames.filter(({ kind }) => kind === FRAME_KINDS.goAway).map(({ body }) => body.toString());
    expect(reasons.join()).toMatch(/larger than the 1000000 bytes/);
    expect(await echo.echo({ text: 'after' })).toEqual({ text: 'after' });
  });
});
