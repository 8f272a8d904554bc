import { mkdir, mkdtemp, rm, stat, utimes, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterEach, expect, onTestFinished, test, vi } from 'vitest';
import { keepFresh } from '../../../services/base/keep-fresh.ts';
import { makeRuntimeDirectory } from '../../../services/base/runtime-directory.ts';
import { lacksRoot } from '../../helpers/requirements.ts';

afterEach(() => {
  vi.useRealTimers();
  vi.restoreAllMocks();
  vi.unstubAllEnvs();
});

function removedLater(path: string): string {
  onTestFinished(() => rm(path, { recursive: true }));
  return path;
}

async function madeWithHome(home: string): Promise<string> {
  vi.spyOn(process as { getuid(): number }, 'getuid').mockReturnValue(1_000);
  vi.stubEnv('HOME', home);
  return removedLater(await makeRuntimeDirectory('feitian-test-'));
}

test.skipIf(lacksRoot())('a runtime directory of root is in /run, and private', async () => {
  const directory = removedLater(await makeRuntimeDirectory('feitian-test-'));
  expect(directory).toMatch(/^\/run\/feitian\/feitian-test-/);
  expect((await stat(directory)).mode & 0o777).toBe(0o700);
});

test('that of another user is in the home directory, unless sockets cannot be there', async () => {
  const home = removedLater(await mkdtemp('/tmp/home-'));
  expect(await madeWithHome(home)).toContain(`${home}/.local/state/feitian/run/`);
  for (const unusable of [join(home, 'x'.repeat(60)), join(home, 'a, b'), fileURLToPath(import.meta.url)])
    expect(await madeWithHome(unusable)).toMatch(/^(\/private)?\/tmp\/feitian-test-/);
});

test('files in the temporary directory count as used every day, and keep their time of modification', async () => {
  vi.useFakeTimers({ toFake: ['setInterval'] });
  const directory = removedLater(await mkdtemp(join(tmpdir(), 'feitian-test-fresh-')));
  const file = join(directory, 'below', 'key');
  await mkdir(join(directory, 'below'));
  await writeFile(file, '');
  for (const pass of [() => keepFresh(directory), () => vi.advanceTimersByTime(8 * 3_600_000)]) {
    await utimes(file, 1, 1);
    pass();
    await expect.poll(async () => (await stat(file)).atimeMs).toBeGreaterThan(Date.now() - 3_600_000);
    expect((await stat(file)).mtimeMs).toBe(1_000);
  }
});
