import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { buildScript } from '../../../services/ace/core/build-script.ts';

const LIMITS = { entries: 1_000, unpackedBytes: 2 ** 30 };
let directory: string;
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), "feitian-test-it's built-"));
});
afterEach(() => rmSync(directory, { recursive: true, force: true }));

function build(steps: string[], limits = LIMITS) {
  const { status, stdout, stderr } = spawnSync('/bin/sh', ['-c', buildScript(steps, limits)], { cwd: directory, maxBuffer: 2 ** 26 });
  return { status, package: stdout, log: stderr.toString() };
}
const namesIn = (archive: Buffer): string[] =>
  spawnSync('tar', ['-tzf', '-'], { input: archive }).stdout.toString().trim().split('\n').sort();

test('a build writes the package to standard output, and what its steps print to the log', () => {
  mkdirSync(join(directory, 'node_modules/.cache'), { recursive: true });
  const built = build(["echo 'made' > made.txt", 'echo said']);
  expect(built).toMatchObject({ status: 0, log: expect.stringMatching(/^\$ echo 'made' > made\.txt\n\$ echo said\nsaid\n\$ pack/) });
  expect(namesIn(built.package)).toEqual(['./', './made.txt', './node_modules/']);
});

test('a step that fails ends the build', () => {
  expect(build(['false', 'echo never'])).toMatchObject({ status: 1, log: '$ false\n', package: Buffer.alloc(0) });
});

test('an app that is too large for a package is refused, with its largest directories', () => {
  const { status, log } = build(['mkdir big && head -c 3000000 /dev/zero > big/file'], { ...LIMITS, unpackedBytes: 2 ** 20 });
  expect(status).toBe(1);
  expect(log).toMatch(/At most 1000 files and 1 MB fit.*\.\/big\n/s);
});

test('packages may build their native modules, unless the project says which ones may', () => {
  const step = 'echo "all: $(printenv npm_config_dangerously_allow_all_builds)"';
  expect(build([step]).log).toContain('all: true\n');
  writeFileSync(join(directory, 'package.json'), '{ "pnpm": { "onlyBuiltDependencies": ["sharp"] } }');
  expect(build([step]).log).toContain('all: \n');
});
