import { execSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { clusterLayoutOf } from '../../../infra/directory/layout.ts';
import { lockHolder } from '../../../services/base/file-lock.ts';

const ROOT = fileURLToPath(new URL('../../..', import.meta.url));
const NPM_RUN = ['npm', 'run', '--silent', 'demo', '--'];
/** npm would end by the signal, and hide the demo's exit code. */
const WITHOUT_NPM = [process.execPath, 'infra/bootstrap.mjs', 'demo'];
const LONG = { timeout: 900_000 };
const LINKS = /Where to look.*\n +word count +http.*\n( +rollout of \d\.0\.0 +http.*\n){3} +Prometheus .*\n +Grafana /;

let here: string;
beforeEach(async () => {
  here = await mkdtemp(join(tmpdir(), 'feitian-test-demo-'));
});
afterEach(() => rm(here, { recursive: true, force: true }));

const dirOf = (): string => join(here, 'cluster');

/** `npm run demo` as anybody runs it. `onOutput` sees all that it has printed so far. */
async function demo(args: string[], onOutput: (text: string, kill: () => void) => void = () => {}, [program, ...before] = NPM_RUN) {
  const child = spawn(program!, [...before, '--dir', dirOf(), '--no-color', ...args], { cwd: ROOT });
  let stdout = '';
  let stderr = '';
  child.stdout.on('data', (piece) => {
    stdout += piece;
    onOutput(stdout, () => child.kill('SIGINT'));
  });
  child.stderr.on('data', (piece) => {
    stderr += piece;
  });
  const [code] = await once(child, 'close');
  return { code, stdout, stderr };
}

function expectRollouts(stdout: string): void {
  expect(stdout).toMatch(/load +[\d,]+ requests, 0 failed \([\d,]+ by 1\.0\.0, [\d,]+ by 2\.0\.0\)/);
  expect(stdout).toMatch(
    /stopped +hello 3\.0\.0 was rolled back: canary node-\d: StartFailed: .*exit code 3\n +load +[\d,]+ requests, 0 failed/,
  );
  expect(stdout).toMatch(/runs +hello 2\.0\.0 on node-\d, node-\d, node-\d/);
}

test('counts the words of the files that were named, goes on with rollouts when asked to, and leaves nothing behind', async () => {
  const files = [join(here, 'one.txt'), join(here, 'two.txt')];
  await writeFile(files[0]!, 'to be or not\nto be');
  await writeFile(files[1]!, 'that is the question: to be\n');
  const { code, stdout, stderr } = await demo(['--tour', ...files]);
  expect(code, stderr).toBe(0);
  expect(stdout).toContain('The 8 most frequent of 8 words');
  expect(stdout).toMatch(/ {2}3 {2}be\n {2}3 {2}to\n/);
  expect(stdout).toContain('pangu://local/out/wordcount');
  expect(stdout).toMatch(/time +(install .* · )?start .* · put .* · plan .* · map .* · reduce .* · publish .*/);
  expect(stdout).toContain('checked   12 words, equal to a direct count');
  expect(stdout).toMatch(/The same job again\n.*map: skipped.*reduce: skipped.*12 words, equal/s);
  expectRollouts(stdout);
  expect(stdout).not.toContain('ODPS');
  expect(existsSync(dirOf())).toBe(false);
});

test.each([[[]], [['--tour']]])('with the flags %j, it shows faults, the shop, rollouts and subsystems', LONG, async (flags) => {
  const { code, stdout, stderr } = await demo(flags);
  expect(code, stderr).toBe(0);
  expect(stdout).toMatch(/was killed.*shop\.orders +4 .*total = 39\.00 → 9\.00.*Lyon 900\.00.*not taken back.*Lyon 9\.00/s);
  expectRollouts(stdout);
  expect(/runs +hello.*/.exec(stdout)![0]).not.toContain(/(node-\d) was killed/.exec(stdout)![1]);
  expect(stdout).toMatch(/Who did what\n +Fuxi .*\n +Pangu .*\n +ODPS .*\n +Dayu .*\n +Nuwa .*\n +Kuafu .*\n +Zhongkui .*\n +Shennong /);
  expect(LINKS.test(stdout)).toBe(flags.length > 0);
});

test('--keep leaves the cluster running, and the commands of its last lines work', LONG, async () => {
  await writeFile(join(here, 'one.txt'), 'to be');
  const { code, stdout, stderr } = await demo(['--keep', join(here, 'one.txt')]);
  expect(code, stderr).toBe(0);
  const commands = [...stdout.matchAll(/^ +(?:jobs|files|stop) +(npx feitian .*)$/gm)].map(([, command]) => command!);
  const outputs = commands.map((command) => execSync(command, { cwd: ROOT, encoding: 'utf8' }));
  expect(outputs).toEqual([expect.stringContaining('wordcount'), expect.stringContaining('part-'), expect.stringContaining('stopped')]);
});

test('a file that cannot be read is refused before anything starts', async () => {
  const { code, stdout, stderr } = await demo([join(here, 'no-such.txt')]);
  expect({ code, stdout }).toEqual({ code: 1, stdout: '' });
  expect(stderr).toContain('no-such.txt does not exist');
});

test('Ctrl-C in the middle of the start stops what was started', async () => {
  const { code, stdout, stderr } = await demo([], (text, kill) => text.includes('nuwa') && kill(), WITHOUT_NPM);
  expect({ code, stderr: stderr.trim() }).toEqual({ code: 130, stderr: '✗ interrupted; everything was stopped and removed' });
  expect(stdout).toContain('Stopping what was started');
  expect(existsSync(dirOf())).toBe(false);
  expect(await lockHolder(clusterLayoutOf(dirOf()).lockFile)).toBeUndefined();
});
