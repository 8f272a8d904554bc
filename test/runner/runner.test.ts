/** The runner itself, in a copy of the tree whose only tests are the given ones. */
import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { processStartTime } from '../../services/base/process.ts';
import { ROOT } from './paths.ts';

const IMPORTS = Object.entries({
  'node:fs': 'existsSync, writeFileSync',
  vitest: 'expect, test',
  './helpers/requirements.ts': 'lacks',
  './helpers/seeds.ts': 'RUN_SEED',
})
  .map(([from, names]) => `import { ${names} } from ${JSON.stringify(from)};`)
  .join('');

function newTree() {
  const root = mkdtempSync(join(tmpdir(), 'feitian-test-runner-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  for (const path of ['package.json', 'services/base', 'test/runner', 'test/helpers'])
    cpSync(join(ROOT, path), join(root, path), { recursive: true, filter: (file) => !file.endsWith('.test.ts') });
  symlinkSync(join(ROOT, 'node_modules'), join(root, 'node_modules'));
  return {
    root,
    write(path: string, text = '') {
      mkdirSync(dirname(join(root, path)), { recursive: true });
      writeFileSync(join(root, path), text);
    },
    startAll: () =>
      spawn(process.execPath, ['--import', 'tsx', 'test/runner/main.ts', 'all'], { cwd: root, env: { PATH: process.env.PATH } }),
    runner(args: string[], env: Record<string, string> = {}) {
      const options = { cwd: root, env: { PATH: process.env.PATH, NO_COLOR: '1', ...env }, encoding: 'utf8' } as const;
      const { status, stdout, stderr } = spawnSync(process.execPath, ['--import', 'tsx', 'test/runner/main.ts', ...args], options);
      return { status, stdout, stderr, last: stdout.trimEnd().split('\n').at(-1) };
    },
  };
}

function run(tests: Record<string, string>, env: Record<string, string>) {
  const { write, runner } = newTree();
  for (const [name, text] of Object.entries(tests)) write(`test/${name}.test.ts`, `${IMPORTS}\n${text}`);
  return runner(['all'], env);
}

function treeWithSuites() {
  const tree = newTree();
  for (const path of ['a', 'cluster/guests/a', 'cluster/install/a', 'cluster/backup/a'])
    tree.write(`test/${path}.test.ts`, `import { test } from 'vitest'; test('a', () => {});`);
  return tree;
}

test('in CI, a test that fails for one seed fails again when retried, and the summary says how to repeat it', () => {
  const tests = {
    seeded: `test('a', () => { console.log('seed', RUN_SEED); expect(RUN_SEED).not.toBe(7); });`,
    flaky: `test('a', () => { const ran = existsSync('ran'); writeFileSync('ran', ''); expect(ran).toBe(true); });`,
  };
  const { status, stdout, last } = run(tests, { CI: 'true', FEITIAN_SEED: '7' });
  expect(stdout).toContain('\nseed 7\n');
  expect(stdout).toContain('Failed. To repeat:\n  FEITIAN_SEED=7 npm run test:all -- test/seeded.test.ts\n');
  expect(stdout).toContain('Failed, then passed when retried:\n  FEITIAN_SEED=7 npm run test:all -- test/flaky.test.ts\n');
  expect({ status, last }).toEqual({ status: 1, last: '1 passed, 1 failed' });
});

test('a file that does not load, dies, or leaves an unhandled rejection fails the run', () => {
  const tests = {
    broken: `throw new Error('no');`,
    dies: `test('a', () => void process.kill(process.pid, 'SIGKILL'));`,
    rejects: `test('a', async () => { Promise.reject(new Error('no')); await new Promise((done) => setImmediate(done)); });`,
  };
  const { status, stdout } = run(tests, {});
  for (const name of Object.keys(tests)) expect(stdout).toContain(`npm run test:all -- test/${name}.test.ts`);
  expect(status).toBe(1);
});

test('the errors of a file are printed once, while other files still run', async () => {
  const { write, startAll } = newTree();
  write('test/fails.test.ts', `${IMPORTS} test('a', () => { throw new Error('on ' + 'purpose'); });`);
  write('test/waits.test.ts', `${IMPORTS} test('a', () => expect.poll(() => existsSync('seen')).toBe(true));`);
  const child = startAll();
  const closed = once(child, 'close');
  let output = '';
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (bytes) => (output += bytes));
  await expect.poll(() => output).toContain('on purpose');
  write('seen');
  await closed;
  expect(output.match(/on purpose/g)).toHaveLength(1);
  expect(output).toContain('1 passed, 1 failed');
});

test('a missing program is named, and fails the run only in CI', () => {
  const tests = {
    program: `test.skipIf(lacks('no-such-program'))('a', () => {});`,
    optional: `test.skipIf(lacks('KVM', false))('a', () => {});`,
    silent: `test.skip('a', () => {}); test('b', () => {});`,
  };
  const local = run(tests, {});
  expect(local.stdout).toContain('no-such-program: test/program.test.ts\n');
  expect(local).toMatchObject({ status: 0, last: '1 passed, 0 failed, 3 skipped' });
  const ci = run(tests, { CI: 'true' });
  expect(ci.stdout).toContain('KVM: test/optional.test.ts\n');
  expect(ci.stdout).toContain('test/silent.test.ts. This is a failure in CI');
  expect(ci).toMatchObject({ status: 1, last: '1 passed, 2 failed, 3 skipped' });
});

test('named suites run, and the summary names the others', () => {
  const { runner } = treeWithSuites();
  const { status, stdout, last } = runner(['suite', 'guests', 'quick']);
  expect(stdout).toMatch(/^Not run.*\n {2}backup, install\n/m);
  expect({ status, last }).toEqual({ status: 0, last: '2 passed, 0 failed' });
  expect(runner(['suite', 'guests', 'gests'])).toMatchObject({ status: 2, stderr: expect.stringContaining('no suite "gests"') });
});

test('an interrupt ends detached processes and their children, and the run can be continued', async () => {
  const { root, write, runner, startAll } = newTree();
  const orphan = 'env -i sleep 999 & echo $$ $! > pids; wait';
  write(
    'test/a.test.ts',
    `${IMPORTS} test('a', () => { for (const end = Date.now() + 300; Date.now() < end; ); writeFileSync('a', 'a', { flag: 'a' }); });`,
  );
  write('test/b.test.ts', `${IMPORTS} test('b', () => expect(existsSync('pids')).toBe(true));`);
  write(
    'test/cluster/scale/c.test.ts',
    `import { execSync } from 'node:child_process'; import { existsSync } from 'node:fs'; import { test } from 'vitest';
    test('c', () => existsSync('pids') || new Promise(() => execSync(${JSON.stringify(`sh -c '${orphan}' &`)}, { stdio: 'ignore' })));`,
  );
  const child = startAll();
  const pids = () => readFileSync(join(root, 'pids'), 'utf8').trim().split(' ').map(Number);
  await expect.poll(pids).toHaveLength(2);
  child.kill('SIGINT');
  expect(await once(child, 'exit')).toEqual([130, null]);
  await expect.poll(() => Promise.all(pids().map((pid) => processStartTime(pid)))).toEqual([undefined, undefined]);

  const results = readFileSync(join(root, 'test-results.jsonl'), 'utf8')
    .split('\n')
    .slice(0, -1)
    .map((line) => JSON.parse(line));
  expect(results.map(({ file, failed }) => `${file} ${failed}`).sort()).toEqual(['test/a.test.ts 0', 'test/b.test.ts 1']);
  expect(results.find(({ failed }) => failed === 0).cpuSeconds).toBeGreaterThan(0);
  expect(runner(['all', '--continue'])).toMatchObject({ status: 0, last: '3 passed, 0 failed' });
  expect(readFileSync(join(root, 'a'), 'utf8')).toBe('a');
  runner(['all']);
  expect(readFileSync(join(root, 'a'), 'utf8')).toBe('aa');
});

test('the changes since a commit include untracked files, and both names of a moved one', () => {
  const { root, write, runner } = treeWithSuites();
  const git = (...args: string[]) =>
    execFileSync('git', ['-c', 'user.name=test', '-c', 'user.email=test@example.org', ...args], { cwd: root });
  write('infra/systemd/磁盘.ts', 'export {};');
  git('init', '--quiet');
  git('add', '.');
  git('commit', '--no-gpg-sign', '--message', 'Test');
  expect(runner(['changed', 'HEAD'])).toMatchObject({ status: 0, stdout: 'Nothing has changed since HEAD.\n' });
  git('mv', 'infra/systemd/磁盘.ts', 'moved.txt');
  write('infra/demo/new.ts');
  expect(runner(['changed', '--list', 'HEAD'])).toMatchObject({ status: 0, stdout: 'quick\nguests\ninstall\n' });
  expect(runner(['changed', 'HEAD']).last).toBe('3 passed, 0 failed');
  expect(runner(['changed', 'nothing'])).toMatchObject({ status: 2, stderr: expect.stringContaining('since "nothing"') });
});
