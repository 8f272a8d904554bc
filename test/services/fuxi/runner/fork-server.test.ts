import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterAll, describe, expect, test, vi } from 'vitest';
import { type CommandProcess, type CommandStart, spawnCommand } from '../../../../services/fuxi/runner/command/command-process.ts';
import { ForkServer } from '../../../../services/fuxi/runner/command/fork-server.ts';
import { lacksLinux } from '../../../helpers/requirements.ts';

const directory = mkdtempSync(join(tmpdir(), 'feitian-test-'));
afterAll(() => rmSync(directory, { recursive: true }));
const PATH = '/usr/bin:/bin';

type Start = (start: CommandStart) => CommandProcess | Promise<CommandProcess>;
async function run(start: Start, command: string[], { env = {}, input }: { env?: Record<string, string>; input?: string } = {}) {
  const child = await start({ command, directory, env: { PATH, ...env }, hasInput: input !== undefined });
  child.stdin?.on('error', () => {}).end(input); // the program may have exited
  const [exit, stdout, stderr] = await Promise.all([child.exited.catch(({ code }) => ({ code })), text(child.stdout), text(child.stderr)]);
  return { ...exit, stdout, stderr };
}
const through = (forkServer: ForkServer): Start => forkServer.start.bind(forkServer);

describe.each<[string, Start]>([
  ['Node', (start) => spawnCommand(start)],
  ['the fork server', through(new ForkServer(() => {}))],
])('a command that %s starts', (_, start) => {
  test('gets its words as they are, its directory, and only its own variables', async () => {
    const words = ['', 'a b', '$HOME;', '飞天\n', "'", ''];
    expect((await run(start, ['printf', '[%s]', ...words])).stdout).toBe(words.map((word) => `[${word}]`).join(''));
    expect((await run(start, ['env'], { env: { SECRET: '飞=\n天', EMPTY: '' } })).stdout.split(/\n(?=[A-Z]|$)/).sort()).toEqual([
      '',
      'EMPTY=',
      `PATH=${PATH}`,
      'SECRET=飞=\n天',
    ]);
    expect((await run(start, ['env'])).stdout).toBe(`PATH=${PATH}\n`);
    expect((await run(start, ['pwd'])).stdout).toContain('feitian-test-');
  });

  test('passes on much input, and has an empty one by default', async () => {
    const input = '0123456789\n'.repeat(300_000);
    expect((await run(start, ['cat'], { input })).stdout === input).toBe(true);
    expect(await run(start, ['cat'])).toMatchObject({ exitCode: 0, stdout: '' });
  });

  test.skipIf(lacksLinux())('has no other descriptors, and ignores no signal', async () => {
    expect((await run(start, ['sh', '-c', 'cd /proc/$$/fd; ls -d ? 1?; true'], { input: '' })).stdout).toBe('0\n1\n2\n');
    expect((await run(start, ['grep', '^SigIgn', '/proc/self/status'])).stdout).toMatch(/\s0+\n/);
  });

  test('tells an exit code from a signal, and from a program that cannot be started', async () => {
    writeFileSync(join(directory, 'plain'), 'echo');
    expect(await run(start, ['sh', '-c', 'echo why >&2; exit 137'])).toMatchObject({ exitCode: 137, signal: null, stderr: 'why\n' });
    expect(await run(start, ['sh', '-c', 'kill -9 $$'])).toMatchObject({ exitCode: null, signal: 'SIGKILL' });
    expect(await run(start, ['no such; command'])).toMatchObject({ code: 'ENOENT' });
    expect(await run(start, ['./plain'])).toMatchObject({ code: 'EACCES' });
    await expect(run(start, ['echo', 'a\0b'])).rejects.toThrow('null bytes');
  });

  test('can be killed', async () => {
    const child = await start({ command: ['cat'], directory, env: { PATH }, hasInput: true });
    child.kill();
    expect(await child.exited).toEqual({ exitCode: null, signal: 'SIGKILL' });
  });
});

describe.skipIf(lacksLinux())('the fork server', () => {
  const parentOf = async (forkServer: ForkServer): Promise<number> =>
    Number((await run(through(forkServer), ['sh', '-c', 'echo $PPID'])).stdout);

  test('is the parent of the commands, and reports its own death', async () => {
    const onLost = vi.fn();
    const parent = await parentOf(new ForkServer(onLost));
    expect(parent).not.toBe(process.pid);
    process.kill(parent, 'SIGKILL');
    await vi.waitFor(() => expect(onLost).toHaveBeenCalledOnce());
  });

  test('leaves the commands to Node if there is no Perl', async () => {
    vi.stubEnv('PATH', directory);
    expect(await parentOf(new ForkServer(() => {})).finally(() => vi.unstubAllEnvs())).toBe(process.pid);
  });
});
