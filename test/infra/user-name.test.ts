import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir, userInfo } from 'node:os';
import { join } from 'node:path';
import { afterEach, expect, onTestFinished, test, vi } from 'vitest';
import { userName } from '../../infra/cli/shared/user-name.ts';
import { createKeyPair, ensureIdentity, parseCapability } from '../../services/zhongkui/client.ts';

afterEach(() => vi.unstubAllEnvs());

test('without the variable USER, the system says who runs a command', () => {
  vi.stubEnv('USER', 'alice');
  expect(userName()).toBe('alice');
  vi.stubEnv('USER', undefined);
  expect(userName()).toBe(userInfo().username);
});

test("with a key of one's own, the key says who runs a command", async () => {
  const directory = await mkdtemp(join(tmpdir(), 'feitian-test-'));
  onTestFinished(() => rm(directory, { recursive: true }));
  const wanted = { name: 'user/erin', capabilities: [parseCapability('dayu://local/web:run')], ttlMs: 60_000 };
  const { file } = await ensureIdentity({ cluster: 'local', keyPair: createKeyPair() }, join(directory, 'key.pem'), wanted, Date.now());
  vi.stubEnv('USER', 'root').stubEnv('FEITIAN_IDENTITY', file);
  expect(userName()).toBe('erin');
});
