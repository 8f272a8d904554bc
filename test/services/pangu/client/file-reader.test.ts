import { setImmediate as settle } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { ManualClock } from '../../../../services/base/clock.ts';
import type { ClientContext } from '../../../../services/pangu/client/context.ts';
import { FileReader } from '../../../../services/pangu/client/file-reader.ts';

it('reads a record that was acknowledged while another read asked for the length of the log', async () => {
  let log = 'one';
  let replyDelay: Promise<void> | undefined;
  const chunks = [{ chunk: 'c', offset: 0, length: 3, open: true, primary: 'a', replicas: [{ node: 'a', address: 'a' }] }];
  const chunkState = async () => {
    const state = { leads: true, sealed: false, acknowledgedLength: log.length };
    await replyDelay;
    return state;
  };
  const context = {
    clock: new ManualClock(),
    masters: { open: async () => ({ file: 'f', stat: { kind: 'log' }, chunks }) },
    chunkServerAt: () => ({ chunkState }),
    local: { read: async (_: unknown, offset: number, length: number) => Buffer.from(log.slice(offset, offset + length)) },
  };
  const reader = await FileReader.open(context as unknown as ClientContext, '/log');
  let reply!: () => void;
  replyDelay = new Promise((resolve) => (reply = resolve));

  log += 'two';
  const earlier = reader.read(3, 3);
  await settle();
  log += 'six';
  const later = reader.read(6, 3);
  reply();

  expect((await Promise.all([earlier, later])).map(String)).toEqual(['two', 'six']);
});
