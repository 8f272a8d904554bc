import { spawnSync } from 'node:child_process';
import { readdir, readFile, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { silentLogger } from '../../../../services/base/log.ts';
import { FuxiError } from '../../../../services/fuxi/contract.ts';
import { LOG_BEGINNING_BYTES, LOG_PART_BYTES } from '../../../../services/fuxi/runner/attempt-log.ts';
import { readLog } from '../../../../services/fuxi/tubo/read-log.ts';
import { enforceLimits } from '../../../../services/fuxi/tubo/watch-use.ts';
import { killUser } from '../../../../services/sandbox/client.ts';
import { lacksRoot } from '../../../helpers/requirements.ts';
import { failureOf, type NodeUnderTest, okay, startNodeUnderTest } from '../runner/node-under-test.ts';

const sh = (script: string) => ({ command: ['sh', '-c', script] });
/** How many processes have this in their command line. It must not be in that of this process. */
const running = (text: string): number => Number(spawnSync('pgrep', ['-fc', `^${text}`]).stdout.toString());

describe.each([
  ['with a fence', true],
  ['without a fence', false],
])('%s, a program', (_, useSandbox) => {
  let node: NodeUnderTest;
  beforeAll(async () => {
    if (!useSandbox || !lacksRoot()) node = await startNodeUnderTest({ useSandbox });
  });
  afterAll(() => node?.stop());

  test.skipIf(useSandbox && lacksRoot())(
    'that ignores SIGTERM and starts processes in sessions of their own is ended with all of them',
    async () => {
      const seconds = useSandbox ? 4_801 : 4_802;
      const job = await node.job();
      const abort = new AbortController();
      const script = `trap '' TERM HUP INT; for i in 1 2 3 4 5 6 7 8 9 10 11 12; do setsid sleep ${seconds} & done; wait`;
      const ended = job.run({ task: 'stays', program: sh(script), signal: abort.signal });
      await expect.poll(() => running(`sleep ${seconds}`)).toBe(12);
      abort.abort(new FuxiError('Killed', 'another attempt was first'));
      expect(failureOf(await ended)).toMatchObject({ code: 'Killed', message: 'another attempt was first' });
      await expect.poll(() => running(`sleep ${seconds}`)).toBe(0);
    },
  );

  test.skipIf(useSandbox && lacksRoot())('that writes without end to its log fills no disk, and its last words are told', async () => {
    const job = await node.job();
    const script = 'yes loud | head -c 40000000 >&2; echo "the end" >&2; exit 1';
    expect(failureOf(await job.run({ task: 'loud', program: sh(script) })).message).toMatch(/^exit code 1: .*the end/);
    const logs = join(node.dataDir, 'logs', job.runId, 'loud');
    const files = await readdir(logs, { recursive: true });
    const sizes = await Promise.all(files.map(async (name) => (await stat(join(logs, name))).size));
    expect(sizes.reduce((sum, size) => sum + size)).toBeLessThan(LOG_BEGINNING_BYTES + 2 * LOG_PART_BYTES + 20_000);
  });
});

describe.skipIf(lacksRoot())('with a sandbox, a program', () => {
  let node: NodeUnderTest;
  beforeAll(async () => {
    node = await startNodeUnderTest({ useSandbox: true });
  });
  afterAll(() => node?.stop());

  test('cannot make root read or write a file by a link in the place of its log', async () => {
    const key = join(node.dataDir, 'linked.pem');
    await writeFile(key, 'secret', { mode: 0o600 });
    const job = await node.job();
    const logs = join(node.dataDir, 'logs', job.runId, 'link');
    await job.run({ task: 'link', program: sh(`ln -s ${key} ${logs}/$FEITIAN_INSTANCE.$FEITIAN_ATTEMPT.log; echo more >&2`) });
    expect(await readFile(key, 'utf8')).toBe('secret');
    await expect(readLog(join(logs, (await readdir(logs))[0]!), 0, 100)).rejects.toThrow('no regular file');
  });

  test('cannot replace the entries of its container that root uses', async () => {
    const job = await node.job();
    okay(await job.run({ task: 'swap', program: sh('touch own && ! mv ../tmp ../old && ! rm -f ../pid && ! touch ../scratch/file') }));
  });

  test('cannot read the keys of the cluster, nor the files, the variables and the logs of its neighbour, nor end it', async () => {
    const key = join(node.dataDir, 'node.pem');
    await writeFile(key, 'secret', { mode: 0o600 });
    const job = await node.job();
    const abort = new AbortController();
    const neighbour = job.run({
      task: 'a',
      container: 'a',
      program: sh('echo secret | tee file >&2; exec sleep 4803'),
      signal: abort.signal,
    });
    await expect.poll(() => running('sleep 4803')).toBe(1);
    const pid = spawnSync('pgrep', ['-f', '^sleep 4803']).stdout.toString().trim();
    const [container] = (await readdir(join(node.dataDir, 'containers'))).filter((name) => name.startsWith('a.'));

    const source = `import { readdirSync, readFileSync } from 'node:fs';
      const tried = (what) => { try { return String(what()); } catch (error) { return error.code; } };
      export const spy = { run(emit) {
        emit(tried(() => readFileSync('${key}')));
        emit(tried(() => readFileSync('/proc/${process.pid}/environ')));
        emit(tried(() => readFileSync('${node.dataDir}/containers/${container}/work/file')));
        emit(tried(() => readFileSync('/proc/${pid}/environ')));
        emit(tried(() => readdirSync('${node.dataDir}/logs')));
        emit(tried(() => process.kill(${pid}, 'SIGKILL')));
      } };`;
    await node.pangu.writeFile('/programs/spy.mjs', source, { parents: true });
    const output = { kind: 'files', directory: await job.directory('spy') } as const;
    okay(await job.run({ task: 'spy', container: 'b', program: { module: 'pangu://test/programs/spy.mjs#spy' }, output }));
    const told = String(await node.pangu.readFile(`${output.directory}/00000.1`)).trim();
    expect(told.split('\n')).toEqual(['EACCES', 'EACCES', 'EACCES', 'EACCES', 'EACCES', 'EPERM']);
    expect(running('sleep 4803')).toBe(1);
    abort.abort();
    await neighbour;
  });

  test('cannot leave a process behind, even in a session of its own and without its variables', async () => {
    const source = `import { spawn } from 'node:child_process';
      export const leaver = { run() { spawn('sleep', ['4804'], { detached: true, stdio: 'ignore', env: { PATH: process.env.PATH } }); throw new Error('gone'); } };`;
    await node.pangu.writeFile('/programs/leaver.mjs', source, { parents: true });
    const job = await node.job();
    expect(failureOf(await job.run({ task: 'leaver', program: { module: 'pangu://test/programs/leaver.mjs#leaver' } })).message).toContain(
      'gone',
    );
    await expect.poll(() => running('sleep 4804')).toBe(0);
  });

  test('cannot hide its memory in a session of its own', async () => {
    const job = await node.job();
    const hog = sh(`setsid awk 'BEGIN { s = "0123456789abcdef"; while (length(s) < 4e8) s = s s; system("sleep 60") }' & wait`);
    expect(failureOf(await job.run({ task: 'hog', program: hog, memoryMiB: 64 })).message).toMatch(
      /^the program was killed: it used \d+ MiB/,
    );
  });
});

test.skipIf(lacksRoot())('processes count by their user, wherever they are, and too many end the container', async () => {
  const uid = 60_100;
  const script = 'for i in 1 2 3 4 5 6 7 8 9 10; do sleep 4805 > /dev/null 2>&1 & done';
  spawnSync('setsid', ['sh', '-c', script], { uid, gid: uid });
  let tell = (_: string): void => {};
  const told = new Promise<string>((resolve) => {
    tell = resolve;
  });
  const limited = { directory: '/', pid: process.pid, uid, memoryMiB: 100_000, stopFor: async (reason: string) => tell(reason) };
  const watch = enforceLimits(() => [limited], silentLogger, 9);
  expect(await told).toBe('it started more than 9 processes');
  await watch.stop();
  await killUser(uid);
  await expect.poll(() => running('sleep 4805')).toBe(0);
});
