import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { lacks } from '../../helpers/requirements.ts';

let directory: string;
/** Free a moment ago. */
let port: number;
beforeAll(async () => {
  const server = createServer().listen(0);
  await once(server, 'listening');
  ({ port } = server.address() as AddressInfo);
  server.close();
  directory = mkdtempSync(join(tmpdir(), 'feitian-test-a "quoted" \\ name-'));
  cpSync(fileURLToPath(new URL('../../../services/ace/runtime', import.meta.url)), join(directory, '.ace'), { recursive: true });
});
afterAll(() => rmSync(directory, { recursive: true, force: true }));

const run = (...command: string[]): string => {
  const env = { ...process.env, PORT: String(port) };
  const { stdout, stderr } = spawnSync('/bin/sh', ['.ace/run.sh', ...command], { cwd: directory, encoding: 'utf8', env });
  return stdout + stderr;
};

test('Node.js apps reach services by their names below localhost', () => {
  const script = "require('node:dns').promises.lookup('shop.localhost', { family: 4 }).then(({ address }) => console.log(address))";
  expect(run('node', '-e', script)).toBe('127.0.0.1\n');
  const promisified =
    "require('node:util').promisify(require('node:dns').lookup)('shop.localhost', 4).then(({ address }) => console.log(address))";
  expect(run('node', '-e', promisified)).toBe('127.0.0.1\n');
});

test.skipIf(lacks('python3'))('Python apps do too', () => {
  expect(run('python3', '-c', "import socket; print(socket.getaddrinfo('shop.localhost', 80, socket.AF_INET)[0][4][0])")).toBe(
    '127.0.0.1\n',
  );
});

describe('a server that listens at localhost is open to routers on other hosts', () => {
  test.each([
    "listen(process.env.PORT, 'localhost')",
    "listen(Number(process.env.PORT), '127.0.0.1', 10)",
    "listen({ port: process.env.PORT, host: '::1' })",
  ])('in Node.js: %s', (listen) => {
    const script = `const s = require('node:http').createServer().${listen}; s.on('listening', () => { console.log(s.address().address); s.close(); })`;
    expect(run('node', '-e', script)).toMatch(/^(::|0\.0\.0\.0)\n$/);
  });

  test('but not at ports that are for the app alone', () => {
    const script =
      "const s = require('node:net').createServer().listen(0, '127.0.0.1', () => { console.log(s.address().address); s.close(); })";
    expect(run('node', '-e', script)).toBe('127.0.0.1\n');
  });

  test.skipIf(lacks('python3'))('in Python', () => {
    const script = "import os, socket; s = socket.socket(); s.bind(('127.0.0.1', int(os.environ['PORT']))); print(s.getsockname()[0])";
    expect(run('python3', '-c', script)).toBe('0.0.0.0\n');
  });
});
