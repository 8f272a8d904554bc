import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { hasCode } from '../../../../services/base/errors.ts';
import { shellWords } from '../../../../services/base/shell-words.ts';
import type { NuwaClient } from '../../../../services/nuwa/contract.ts';
import { eventually } from '../../../helpers/eventually.ts';
import { lacksLinux } from '../../../helpers/requirements.ts';
import { Harness, type NuwaServer } from '../../../services/nuwa/harness.ts';
import { COMMAND, startFeitian } from '../../feitian.ts';

describe('feitian nuwa lock', () => {
  const harness = new Harness();
  let addresses: string;
  let client: NuwaClient;
  let here: string;
  beforeAll(async () => {
    const servers: NuwaServer[] = await harness.group(3);
    addresses = servers.map(({ address }) => address.replace('tcp://', '')).join(',');
    client = await harness.client(servers.map(({ address }) => address));
  });
  afterAll(() => harness.close());
  beforeEach(async () => {
    here = await mkdtemp(join(tmpdir(), 'feitian-test-lock-'));
  });
  afterEach(() => rm(here, { recursive: true }));

  /** Who has the lock or waits for it. Nuwa removes what held such nodes and is empty. */
  const inLine = (path: string): Promise<string[]> =>
    client.list(path).then(
      ({ children }) => children.map((child) => child.path),
      (error) => {
        if (hasCode(error, 'NoNode')) return [];
        throw error;
      },
    );

  const lockArgs = (options: string[], path: string, command: string[]): string[] => [
    'nuwa',
    'lock',
    ...options,
    '--nuwa',
    addresses,
    path,
    '--',
    ...command,
  ];

  test('runs a command under a growing token, and ends as it does', async () => {
    const tokens: number[] = [];
    for (const exit of [0, 7]) {
      const { ended } = startFeitian(lockArgs([], '/locks/a', ['sh', '-c', `echo $FEITIAN_FENCING_TOKEN; exit ${exit}`]));
      const { code, stdout } = await ended;
      expect(code).toBe(exit);
      tokens.push(Number(stdout));
    }
    expect(tokens[1]).toBeGreaterThan(tokens[0]!);
    expect(tokens[0]).toBeGreaterThan(0);
    expect(await inLine('/locks/a')).toEqual([]);
  });

  test('keeps others out, who may give up', async () => {
    const first = startFeitian(lockArgs([], '/locks/b', ['sh', '-c', 'echo held; exec sleep 60']));
    await first.said(/held/);
    const second = await startFeitian(lockArgs(['--wait', '200ms'], '/locks/b', ['echo', 'never'])).ended;
    expect(second).toMatchObject({ code: 1, stdout: '', stderr: expect.stringContaining('/locks/b is still held by others') });
    first.child.kill('SIGTERM');
    expect((await first.ended).code).toBe(143);
    expect(await inLine('/locks/b')).toEqual([]);
  });

  test('ends the command, with all that it started, when the lock is lost', async () => {
    const file = join(here, 'beats');
    // Deaf to SIGTERM, both of them.
    const beat = `trap "" TERM; (while :; do echo x >> ${file}; sleep 0.05; done) & echo held; wait; while :; do sleep 1; done`;
    const { said, ended } = startFeitian(lockArgs(['--grace', '300ms', '--json'], '/locks/c', ['sh', '-c', beat]));
    await said(/held/);
    const { children } = await client.list('/locks/c');
    await client.delete(children[0]!.path);
    const { code, stdout, stderr } = await ended;
    expect(code).toBe(137);
    expect(JSON.parse(stdout.replace('held\n', ''))).toMatchObject({ path: '/locks/c', exitCode: 137, lost: true });
    expect(stderr).toContain('the lock was lost');
    const written = (await readFile(file)).length;
    await new Promise((resolve) => setTimeout(resolve, 150));
    expect((await readFile(file)).length).toBe(written);
  });

  test('is kept on SIGTERM until the command has ended, which gets it too', async () => {
    const deaf = 'trap "echo asked" TERM; echo held; while [ ! -e "$0" ]; do sleep 0.02; done; echo done';
    const first = startFeitian(lockArgs(['--grace', '60s'], '/locks/e', ['sh', '-c', deaf, join(here, 'go')]));
    await first.said(/held/);
    first.child.kill('SIGTERM');
    await first.said(/asked/);
    expect((await client.list('/locks/e')).children).toHaveLength(1);
    const waiting = startFeitian(lockArgs([], '/locks/e', ['sh', '-c', 'echo mine']));
    await eventually(async () => expect((await client.list('/locks/e')).children).toHaveLength(2));
    await writeFile(join(here, 'go'), '');
    expect((await first.ended).stdout).toBe('held\nasked\ndone\n');
    expect(await waiting.ended).toMatchObject({ code: 0, stdout: 'mine\n' });
  });

  test('goes a TTL after feitian was killed, and the command, with all that it started, before it', async () => {
    const file = join(here, 'beats');
    // Deaf to SIGTERM, both of them.
    const beat = `trap "" TERM; (while :; do echo x >> ${file}; sleep 0.02; done) & echo held; while :; do sleep 1; done`;
    const killed = startFeitian(lockArgs(['--ttl', '3s', '--grace', '200ms'], '/locks/f', ['sh', '-c', beat]));
    await killed.said(/held/);
    // Whoever has the lock next checks whether anything of the one before still goes on.
    const look = `a=$(wc -c < ${file}); sleep 0.3; b=$(wc -c < ${file}); echo $((b - a))`;
    const next = startFeitian(lockArgs([], '/locks/f', ['sh', '-c', look]));
    await eventually(async () => expect((await client.list('/locks/f')).children).toHaveLength(2));
    killed.child.kill('SIGKILL');
    expect(await next.ended).toMatchObject({ code: 0, stdout: '0\n' });
  });

  describe.skipIf(lacksLinux())('in a terminal', () => {
    /** `script` makes a terminal and starts a command in it. What it reads is typed there. Without `exec`, some shells stay in between and answer Ctrl-C too. */
    function typing(options: string[], path: string, shell: string) {
      const words = [process.execPath, COMMAND, ...lockArgs(options, path, ['sh', '-c', shell])];
      const child = spawn('script', ['-qec', `exec ${shellWords(words)}`, '/dev/null'], {
        stdio: ['pipe', 'pipe', 'inherit'],
      });
      const ended = once(child, 'close');
      let screen = '';
      child.stdout.on('data', (bytes) => void (screen += String(bytes).replaceAll('\r', '')));
      const shows = (text: string) => eventually(async () => expect(screen).toContain(text));
      return { type: (text: string) => child.stdin.write(text), shows, ended: async () => ({ code: (await ended)[0], screen }) };
    }

    test('the command can ask for a password, and decides what Ctrl-C does', async () => {
      const ask = 'printf "password: " > /dev/tty; read word < /dev/tty; echo "got $word"';
      const wait = 'trap "echo stopped; exit 3" INT; echo waiting; while :; do sleep 0.05; done';
      const { type, shows, ended } = typing([], '/locks/g', `${ask}; ${wait}`);
      await shows('password: ');
      type('secret\n');
      await shows('got secret\nwaiting');
      type('\x03');
      expect(await ended()).toEqual({ code: 3, screen: expect.stringMatching(/waiting\n(\^C)?stopped\n$/) });
      expect(await inLine('/locks/g')).toEqual([]);
    });

    test('all that the command has started ends when the lock is lost', async () => {
      const file = join(here, 'beats');
      const beat = `trap "" TERM; (while :; do echo x >> ${file}; sleep 0.05; done) & echo held; exec sleep 60`;
      const { shows, ended } = typing(['--grace', '300ms'], '/locks/h', beat);
      await shows('held');
      const { children } = await client.list('/locks/h');
      await client.delete(children[0]!.path);
      expect(await ended()).toEqual({ code: 137, screen: expect.stringContaining('the lock was lost') });
      const written = (await readFile(file)).length;
      await new Promise((resolve) => setTimeout(resolve, 150));
      expect((await readFile(file)).length).toBe(written);
    });

    test('all that the command has started ends when feitian is killed', async () => {
      const file = join(here, 'pid');
      const deaf = `trap "" TERM; (echo $PPID > ${file}; while :; do sleep 0.05; done) & echo held; wait; sleep 60`;
      const { shows, ended } = typing(['--ttl', '3s', '--grace', '200ms'], '/locks/i', deaf);
      await shows('held');
      await eventually(async () => expect(await readFile(file, 'utf8')).toMatch(/\n/));
      process.kill(Number(await readFile(file, 'utf8')), 'SIGKILL');
      // The terminal closes when nobody has it any more.
      expect(await ended()).toMatchObject({ code: 137 });
      await eventually(async () => expect(await inLine('/locks/i')).toEqual([]));
    });
  });

  test('says which program there is not, and lets the lock go', async () => {
    const { code, stderr } = await startFeitian(lockArgs([], '/locks/d', ['no-such-program-42'])).ended;
    expect({ code, stderr }).toEqual({ code: 1, stderr: 'feitian: there is no program no-such-program-42\n' });
    expect(await inLine('/locks/d')).toEqual([]);
  });
});
