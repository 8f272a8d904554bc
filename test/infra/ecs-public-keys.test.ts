import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { readPublicKeys } from '../../infra/cli/ecs/public-keys.ts';

const KEY = 'ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIPA0bjGROjdyoCHC8czGVAAlJ5EYVu5tIAx9uaD7LIpn ann@laptop';

async function read(content: string | Buffer): Promise<string[]> {
  const directory = await mkdtemp(join(tmpdir(), 'feitian-test-keys-'));
  onTestFinished(() => rm(directory, { recursive: true }));
  await writeFile(join(directory, 'key'), content);
  return await readPublicKeys([join(directory, 'key')]);
}

test.each([KEY, `\ufeff${KEY}\r\n`, `# mine\n\n ${KEY.replace(' ', '\t')} \n`, Buffer.from(`\ufeff${KEY}\r\n`, 'utf16le')])(
  'reads a key as people save it: %#',
  async (content) => expect(await read(content)).toEqual([KEY]),
);

test.each([
  ['-----BEGIN OPENSSH PRIVATE KEY-----\nsecret\n', 'is a private key'],
  [`${KEY}\nsecret\n`, 'line 2 of'],
  [`${KEY.slice(0, 40)}\n`, 'line 1 of'],
  ['\n', 'has no key'],
])('refuses %j without showing it', async (content, message) => {
  const error = await read(content).catch((thrown) => thrown);
  expect(error.message).toContain(message);
  expect(error.message).not.toContain('secret');
});
