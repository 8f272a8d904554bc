import { once } from 'node:events';
import { connect } from 'node:net';
import { setImmediate as turn } from 'node:timers/promises';
import { afterEach, expect, test } from 'vitest';
import { z } from 'zod';
import { encodeBody } from '../../../services/kuafu/codec.ts';
import { defineService, KuafuError, method } from '../../../services/kuafu/contract.ts';
import { FRAME_KINDS, FRAME_LIMITS } from '../../../services/kuafu/core/frame.ts';
import { MAGIC, VERSION, WINDOW_BYTES } from '../../../services/kuafu/core/messages.ts';
import { implement, serve } from '../../../services/kuafu/server.ts';
import { FrameReader } from '../../../services/kuafu/transports/frame-reader.ts';
import { SocketChannel } from '../../../services/kuafu/transports/socket-channel.ts';

const CALLS = 100;
const PIECE = Buffer.alloc(4 * 1024 * 1024);

const bulkService = defineService('bulk', {
  errors: KuafuError,
  methods: { piece: method({ request: z.object({}), response: z.object({}), replyAttachment: true, access: 'open' }) },
});

const cleanups: (() => unknown)[] = [];
afterEach(async () => {
  for (const cleanup of cleanups.splice(0).reverse()) await cleanup();
});

test('a caller that asks for much at once and reads nothing has some of it made, and all once it reads', async () => {
  let made = 0;
  const piece = async () => {
    made++;
    await turn();
    return { body: {}, attachment: PIECE };
  };
  const implementations = [implement(bulkService, { piece })];
  const server = await serve({ guard: 'none', address: 'tcp://127.0.0.1:0', implementations });
  cleanups.push(() => server.close({ graceMs: 0 }));

  const reader = new FrameReader();
  const socket = connect({ port: Number(new URL(server.address).port), host: '127.0.0.1', onread: reader.onread });
  await once(socket, 'connect');
  const channel = new SocketChannel(socket, reader, 'server', { pauses: false });
  cleanups.push(() => channel.close('done'));
  let replies = 0;
  const greeted = new Promise<void>((resolve) =>
    channel.start({
      frame({ kind }) {
        if (kind === FRAME_KINDS.hello) {
          channel.setLimits(FRAME_LIMITS);
          resolve();
        }
        if (kind === FRAME_KINDS.reply) replies++;
      },
      onProtocolViolation() {},
      onClose() {},
    }),
  );
  channel.send({ kind: FRAME_KINDS.hello, id: 0, body: encodeBody({ magic: MAGIC, version: VERSION, windowBytes: WINDOW_BYTES }) });
  await greeted;

  socket.pause();
  for (let id = 1; id <= CALLS; id++) channel.send({ kind: FRAME_KINDS.request, id, body: encodeBody(['bulk', 'piece', 60_000, {}]) });
  // 64 MiB are left unread then, and what ran meanwhile comes on top.
  await expect.poll(() => made).toBeGreaterThanOrEqual(16);
  for (let before = -1; before !== made; ) {
    before = made;
    for (let i = 0; i < 50; i++) await turn();
  }
  expect(made).toBeLessThanOrEqual(16 + 16 + 16);
  expect(replies).toBe(0);
  socket.resume();
  await expect.poll(() => replies).toBe(CALLS);
});
