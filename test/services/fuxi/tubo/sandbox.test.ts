import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { access, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { areUsed, possibleUsers } from '../../../../services/fuxi/tubo/free-users.ts';
import { claimUsers, openSandbox, UIDS_PER_NODE } from '../../../../services/fuxi/tubo/sandbox.ts';
import { lacksLinux, lacksRoot } from '../../../helpers/requirements.ts';
import { failureOf, type NodeUnderTest, okay, startNodeUnderTest } from '../runner/node-under-test.ts';

test.skipIf(lacksLinux())('Tubos of one host claim different users, and claims end with their process', async () => {
  const directory = await mkdtemp(join(tmpdir(), 'feitian-users-'));
  // Other tests run programs as some of these users at the same time.
  const claim = () => claimUsers(directory, async () => false);
  const [first, second] = [await claim(), await claim()];
  expect(second!.first).toBeGreaterThanOrEqual(first!.first + UIDS_PER_NODE);
  await first!.release();
  expect((await claim())!.first).toBe(first!.first);
  const ended = { pid: process.pid, startTime: 'earlier' };
  await writeFile(join(directory, `${second!.first}.json`), JSON.stringify(ended));
  expect((await claim())!.first).toBe(second!.first);
  await rm(directory, { recursive: true });
});

const sh = (script: string) => ({ command: ['sh', '-c', script] });

test.skipIf(lacksRoot())('ids that others use are not claimed: those of processes, users, groups, services and containers', async () => {
  const directory = await mkdtemp(join(tmpdir(), 'feitian-users-'));
  const [lowest] = await possibleUsers(UIDS_PER_NODE);
  expect(lowest).toBeGreaterThan(65_535); // up to there are users, groups and the services of systemd
  // Other tests claim and release the lowest ranges at the same time, so this one stays far above them.
  const claim = async () => (await claimUsers(directory, async (range) => range.first < 99_000 || (await areUsed(range))))!;
  const free = await claim();
  await free.release();
  expect(free.first + UIDS_PER_NODE).toBeLessThanOrEqual(100_000); // from there on are containers
  const other = spawn('sleep', ['60'], { uid: free.first + 7, gid: 0 });
  await once(other, 'spawn');
  expect((await claim()).first).not.toBe(free.first);
  other.kill('SIGKILL');
  expect([await areUsed({ first: 0, count: 1 }), await areUsed({ first: 65_534, count: 1 })]).toEqual([true, true]);
  await rm(directory, { recursive: true });
});

test('a sandbox needs root, and directories that other users can reach', async () => {
  if (lacksRoot()) return await expect(openSandbox('/')).rejects.toThrow('root');
  const closed = await mkdtemp(join(tmpdir(), 'feitian-closed-'));
  await expect(openSandbox(closed)).rejects.toThrow(`${closed} is closed to them`);
  await rm(closed, { recursive: true });
});

describe.skipIf(lacksRoot())('inside a sandbox', () => {
  let node: NodeUnderTest;
  beforeAll(async () => {
    node = await startNodeUnderTest({ useSandbox: true });
  });
  afterAll(() => node?.stop());

  async function printed(script: string, container = 'shared'): Promise<string> {
    const job = await node.job();
    const output = { kind: 'files', directory: await job.directory('out') } as const;
    okay(await job.run({ task: 'out', container, program: sh(script), output }));
    return String(await node.pangu.readFile(`${output.directory}/00000.1`)).trim();
  }

  test('containers run as users of their own, which cannot read the keys or signal others', async () => {
    const users = [await printed('id -u; id -G', 'a'), await printed('id -u; id -G', 'b')].map((text) => text.split('\n'));
    expect(new Set(users.map(([uid]) => uid)).size).toBe(2);
    for (const [uid, groups] of users) expect([Number(uid) > 60_000, groups]).toEqual([true, uid]);
    expect(await printed('cat /etc/shadow 2>&1 || true')).toContain('Permission denied');
    expect(await printed(`kill -0 ${process.pid} 2>&1 || echo refused`)).toContain('refused');
  });

  test('a command has a /tmp of its own, writes to its directory, and sees only its processes', async () => {
    const file = `/tmp/fence-${process.pid}`;
    const script = `echo mine > ${file}; echo here > file; cat ${file} file; ls -d /proc/[0-9]* | wc -l`;
    expect(await printed(script)).toMatch(/^mine\nhere\n[1-9]$/);
    await expect(access(file)).rejects.toThrow('ENOENT');
  });

  test('a module runs as that user too, for all its attempts', async () => {
    const source =
      'export const who = { run(emit) { emit(String(process.getuid())); try { process.setuid(0); emit("root"); } catch { emit("stays"); } } };';
    await node.pangu.writeFile('/programs/who.mjs', source, { parents: true });
    const job = await node.job();
    const output = { kind: 'files', directory: await job.directory('who') } as const;
    okay(await job.run({ task: 'who', program: { module: 'pangu://test/programs/who.mjs#who' }, output, instances: [0, 1] }));
    for (const instance of [0, 1])
      expect(String(await node.pangu.readFile(`${output.directory}/0000${instance}.1`))).toMatch(/^6\d{4}\nstays\n$/);
  });

  test('a module that needs more memory than it has says so', async () => {
    const source = 'export const hog = { run() { const all = []; for (;;) all.push(new Array(1e5).fill(Math.random())); } };';
    await node.pangu.writeFile('/programs/hog.mjs', source, { parents: true });
    const job = await node.job();
    const { message } = failureOf(
      await job.run({ task: 'heap', program: { module: 'pangu://test/programs/hog.mjs#hog' }, memoryMiB: 128 }),
    );
    expect(message).toContain('"resources.memoryMiB"');
  });

  test('exit codes and missing programs are told as always', async () => {
    const job = await node.job();
    expect(failureOf(await job.run({ task: 'a', program: sh('echo why >&2; exit 3') }))).toMatchObject({ message: 'exit code 3: why' });
    expect(failureOf(await job.run({ task: 'b', program: { command: ['no-such-program'] } })).code).toBe('ProgramNotFound');
  });

  test('a program that takes more memory than its grant is killed with that reason', async () => {
    const job = await node.job();
    const hog = sh(`exec awk 'BEGIN { s = "0123456789abcdef"; while (length(s) < 5e8) s = s s; system("sleep 60") }'`);
    const { code, message, isOutOfMemory } = failureOf(await job.run({ task: 'hog', program: hog, memoryMiB: 64 }));
    expect([code, isOutOfMemory]).toEqual(['ProgramFailed', true]);
    expect(message).toMatch(/^the program was killed: it used \d+ MiB, but "resources.memoryMiB" of its task is 64/);
  });
});
