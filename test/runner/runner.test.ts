/** The runner itself, in a copy of the tree whose only tests are the given ones. */
import { spawnSync } from 'node:child_process';
import { cpSync, existsSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { ROOT, SLOW_FILES } from './suites.ts';

const IMPORTS = Object.entries({
  'node:fs': 'existsSync, writeFileSync',
  vitest: 'expect, test',
  './helpers/requirements.ts': 'lacks',
  './helpers/seeds.ts': 'RUN_SEED',
})
  .map(([from, names]) => `import { ${names} } from ${JSON.stringify(from)};`)
  .join('');

function run(tests: Record<string, string>, env: Record<string, string>) {
  const root = mkdtempSync(join(tmpdir(), 'feitian-test-runner-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  for (const path of ['package.json', 'test/runner', 'test/helpers'])
    cpSync(join(ROOT, path), join(root, path), { recursive: true, filter: (file) => !file.endsWith('.test.ts') });
  symlinkSync(join(ROOT, 'node_modules'), join(root, 'node_modules'));
  for (const [name, text] of Object.entries(tests)) writeFileSync(join(root, `test/${name}.test.ts`), `${IMPORTS}\n${text}`);
  const options = { cwd: root, env: { PATH: process.env.PATH, NO_COLOR: '1', ...env }, encoding: 'utf8' } as const;
  const { status, stdout } = spawnSync(process.execPath, ['--import', 'tsx', 'test/runner/main.ts', 'all'], options);
  return { status, stdout, last: stdout.trimEnd().split('\n').at(-1) };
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

test('the list of slow files names only files that exist', () => {
  expect(Object.keys(SLOW_FILES).filter((file) => !existsSync(join(ROOT, file)))).toEqual([]);
});
