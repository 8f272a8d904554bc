/** Runs the tests of functions again with the oldest and the newest supported versions, which `.ci/install versions` installs. */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { text } from 'node:stream/consumers';
import { describe, expect, test } from 'vitest';
import { lacks } from '../../helpers/requirements.ts';
import { readSource } from '../../helpers/source-files.ts';
import { ROOT } from '../../runner/paths.ts';

const VITEST = ['node_modules/vitest/vitest.mjs', 'run', '--config=test/runner/vitest.config.ts', '--reporter=dot', '--maxWorkers=3'];
const FILES = [
  'test/services/fuxi/functions/',
  'test/services/fuxi/runner/late-emit.test.ts',
  'test/services/fuxi/sql/functions.test.ts',
  'test/services/odps/engine/functions.test.ts',
];
/** conda-forge's build of Node 20 refuses `process.setgroups`, which the sandbox needs. The official build allows it. */
const WITHOUT_SANDBOX = '--testNamePattern=^(?!.*(inside a sandbox|sandbox: true))';
const TIMEOUT_MS = 3_600_000;

describe.each([
  ['oldest', 2, [WITHOUT_SANDBOX]],
  ['newest', 3, []],
])('the %s versions', (name, column, options) => {
  const bin = `/opt/feitian-versions/${name}/bin`;
  const env = { ...process.env, PATH: `${bin}:${process.env.PATH}` };
  const testIfInstalled = test.skipIf(lacks(`the ${name} Node and Python`, existsSync(bin)));

  testIfInstalled.each(['Node', 'Python', 'pyarrow', 'pandas', 'NumPy', 'Polars'])('have the %s that the manual names', (title) => {
    const row = readSource(ROOT, 'docs/reference/functions.md')
      .split('\n')
      .find((line) => line.startsWith(`| ${title} |`))!;
    const program = title.toLowerCase();
    const printed = ['node', 'python'].includes(program)
      ? execFileSync(`${bin}/${program}`, ['--version'])
      : execFileSync(`${bin}/python`, ['-c', `import ${program}; print(${program}.__version__)`]);
    expect(String(printed)).toMatch(new RegExp(`^\\D*${row.split('|')[column]!.trim()}\\.`));
  });

  testIfInstalled('pass the tests of functions', { timeout: TIMEOUT_MS }, async ({ signal }) => {
    const child = spawn(`${bin}/node`, [...VITEST, ...options, ...FILES], { cwd: ROOT, env, signal });
    const [[exitCode], ...output] = await Promise.all([once(child, 'close'), text(child.stdout), text(child.stderr)]);
    expect(exitCode, output.join('\n')).toBe(0);
  });
});
