import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { lacks } from '../../helpers/requirements.ts';

let directory: string;
beforeAll(() => {
  directory = mkdtempSync(join(tmpdir(), 'feitian-test-versions-'));
  mkdirSync(join(directory, '.ace'));
});
afterAll(() => rmSync(directory, { recursive: true, force: true }));

/** No registry answers at this port, so nothing can be downloaded. */
const NOWHERE = 'http://127.0.0.1:9';
const OFFLINE = {
  npm_config_registry: NOWHERE,
  npm_config_fetch_retries: '0',
  PIP_INDEX_URL: NOWHERE,
  PIP_RETRIES: '0',
  PIP_FIND_LINKS: '',
};

/** @returns the last line that it prints */
function choose(program: string, script: string, ...args: string[]): string {
  const file = fileURLToPath(new URL(`../../../services/ace/runtime/${script}`, import.meta.url));
  const { stdout, stderr, status } = spawnSync(program, [file, ...args], {
    cwd: directory,
    encoding: 'utf8',
    env: { ...process.env, ...OFFLINE, HOME: directory },
  });
  expect({ status, stderr }).toEqual({ status: 0, stderr });
  return stdout.trimEnd().split('\n').at(-1)!;
}

describe('a version that an app asks for', () => {
  test('of Node.js is not mentioned if the node has it', () => {
    for (const version of ['>=18', 'node', process.versions.node]) expect(choose('node', 'node-version.cjs', version, '.nvmrc')).toBe('');
  });

  test('of Node.js is named with the one that runs, if it cannot be had', () => {
    expect(choose('node', 'node-version.cjs', '14.x', 'package.json')).toBe(
      `feitian: package.json asks for Node.js 14.x, which can't be had here; the app runs with Node.js ${process.versions.node}`,
    );
  });

  const hasPip = spawnSync('python3', ['-m', 'pip', '--version']).status === 0;
  test.skipIf(lacks('pip', hasPip))('of Python is compared as pip compares it', () => {
    const script = `
import itertools, platform, runpy, sys
from pip._vendor.packaging.specifiers import InvalidSpecifier, Specifier
allows_own = runpy.run_path(sys.argv.pop(1))['allows_own']
_, minor, patch = sys.version_info[:3]
numbers = ['3', '4', *(f'3.{minor + d}{end}' for d in (-1, 0, 1) for end in ('', '.0', f'.{patch}', f'.{patch + 1}'))]
for clause in map(''.join, itertools.product('== != ~= < <= > >='.split(), numbers, ['', '.*', 'rc1'])):
    try:
        assert allows_own(clause) == Specifier(clause).contains(platform.python_version()), clause
    except InvalidSpecifier:
        pass`;
    const file = fileURLToPath(new URL('../../../services/ace/runtime/python-version.py', import.meta.url));
    expect(spawnSync('python3', ['-c', script, file, '>=3', 'pyproject.toml'], { encoding: 'utf8' })).toMatchObject({
      status: 0,
      stderr: '',
    });
  });

  test.skipIf(lacks('pip', hasPip))('of Python too', () => {
    expect(choose('python3', 'python-version.py', '>=3.6', 'pyproject.toml')).toBe('');
    expect(choose('python3', 'python-version.py', '==3.5.*', 'runtime.txt')).toMatch(
      /^feitian: runtime\.txt asks for Python 3\.5, which can't be had here; the app runs with Python 3\.\d+\.\d+/,
    );
  });
});
