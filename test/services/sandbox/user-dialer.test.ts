import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { type AddressInfo, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import { silentLogger as log } from '../../../services/base/log.ts';
import { openServiceUsers, openUserFirewall, UserDialer } from '../../../services/sandbox/client.ts';
import { lacksFirewall, listen } from './connect-as.ts';

test.skipIf(lacksFirewall())('a dialer loses no byte, obeys the firewall, and outlives its child', async () => {
  const directory = await mkdtemp(join(tmpdir(), 'feitian-test-dialer-'));
  const [users, closed] = [(await openServiceUsers(directory)).range, await listen('127.0.0.1')];
  const firewall = await openUserFirewall({ directory, users, closed: [{ host: 'localhost', ports: `${closed.port}` }], log });
  const server = createServer((socket) => socket.on('error', () => {}).end('hello')).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const dialer = new UserDialer(users.first);
  onTestFinished(async () => {
    dialer.close();
    server.close();
    await firewall!.remove();
    await rm(directory, { recursive: true });
  });
  const greeting = async (): Promise<string> => text(await dialer.dial('localhost', (server.address() as AddressInfo).port, 30_000));

  expect(await Promise.all(Array.from({ length: 100 }, greeting))).toEqual(Array(100).fill('hello'));
  await expect(dialer.dial('127.0.0.1', closed.port, 30_000)).rejects.toThrow('ECONNREFUSED');
  dialer.close();
  await expect(greeting()).rejects.toThrow('has ended');
  expect(await greeting()).toBe('hello');
});
