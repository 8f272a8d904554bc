import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { beforeEach, describe, expect, it } from 'vitest';
import { copyWhileSuspended } from '../../../infra/cluster/copy-stopped.ts';
import { processStartTime } from '../../../services/base/process.ts';
import { lacksLinux } from '../../helpers/requirements.ts';

/** Writes the same number to two files, one after the other, as fast as it can: `b` is never ahead of `a`, and at most one behind. */
const WRITER = `const { openSync, writeSync } = require('node:fs');
const [a, b] = ['a', 'b'].map((name) => openSync(name, 'w'));
for (let n = 1; ; n++) for (const file of [a, b]) writeSync(file, String(n).padStart(12), 0);`;

describe('files of a process that writes all the time', () => {
  let directory: string;
  let writer: ChildProcess;
  beforeEach(async () => {
    directory = await mkdtemp(join(tmpdir(), 'feitian-test-stopped-'));
    await mkdir(join(directory, 'copy'));
    writer = spawn(process.execPath, ['-e', WRITER], { cwd: directory, stdio: 'ignore' });
    return async () => {
      writer.kill('SIGKILL');
      await rm(directory, { recursive: true, force: true });
    };
  });
  const files = () => [join(directory, 'a'), join(directory, 'b')];
  const numberIn = async (name: string): Promise<number> => Number(await readFile(join(directory, name), 'utf8').catch(() => ''));
  const goesOn = async (): Promise<void> => {
    const now = await numberIn('b');
    await expect.poll(() => numberIn('b')).toBeGreaterThan(now);
  };
  const identity = async () => ({ pid: writer.pid!, startTime: (await processStartTime(writer.pid!))! });

  it('are copied as they are at one point in time, and it goes on', async () => {
    await goesOn();
    for (let round = 0; round < 20; round++) {
      const { stoppedMs } = await copyWhileSuspended(await identity(), files(), join(directory, 'copy'));
      const [a, b] = [await numberIn('copy/a'), await numberIn('copy/b')];
      expect([0, 1]).toContain(a - b);
      expect(stoppedMs).toBeLessThan(5_000);
    }
    await goesOn();
  });

  it.skipIf(lacksLinux())('and it goes on when whoever copies is killed', async () => {
    await goesOn();
    // A copy that does not end: into a pipe that nobody reads.
    await new Promise((resolve) => spawn('mkfifo', [join(directory, 'copy/a')]).once('exit', resolve));
    const module = fileURLToPath(new URL('../../../infra/cluster/copy-stopped.ts', import.meta.url));
    const code = `import { copyWhileSuspended } from ${JSON.stringify(module)};
      await copyWhileSuspended(${JSON.stringify(await identity())}, ${JSON.stringify(files())}, ${JSON.stringify(join(directory, 'copy'))});`;
    await writeFile(join(directory, 'copier.mts'), code);
    const copier = spawn(
      process.execPath,
      ['--import', new URL('../../../node_modules/tsx/dist/esm/index.mjs', import.meta.url).href, join(directory, 'copier.mts')],
      {
        stdio: 'ignore',
      },
    );
    const state = async (): Promise<string> => (await readFile(`/proc/${writer.pid}/stat`, 'utf8')).split(') ')[1]![0]!;
    await expect.poll(state).toBe('T');
    copier.kill('SIGKILL');
    await once(copier, 'exit');
    await goesOn();
  });

  it('are not copied from a process that is another one by now', async () => {
    const { pid } = await identity();
    await expect(copyWhileSuspended({ pid, startTime: 'earlier' }, files(), join(directory, 'copy'))).rejects.toThrow('has ended');
    await goesOn();
  });
});
