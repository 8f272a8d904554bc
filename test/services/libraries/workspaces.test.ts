/** An author installs a workspace with the real tool. A node gets the author's files, and its programs must print the same. */
import { execFile, execFileSync } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, realpathSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { type PanguCluster, startPanguCluster } from '../../helpers/pangu-cluster.ts';
import { lacks } from '../../helpers/requirements.ts';
import { createTestNode, type TestNode } from './test-node.ts';
import { downloadInstallers, type Files, serveIndex, type TestIndex, tgzOf, wheel, writeFiles } from './tiny-packages.ts';

const root = realpathSync(mkdtempSync(join(tmpdir(), 'feitian-test-workspaces-')));
const hasRegistry = downloadInstallers(join(root, 'tools'));
const json = JSON.stringify;

let cluster: PanguCluster;
let index: TestIndex;
let env: NodeJS.ProcessEnv;

beforeAll(async () => {
  cluster = await startPanguCluster({ nodes: [{ id: 'n1', rack: 'r1' }] });
  index = await serveIndex({ ...wheel('tiny', '1.0'), ...wheel('other', '1.0') });
  const python = execFileSync('python3', ['-c', 'import sys; print(sys.executable)'], { encoding: 'utf8' }).trim();
  // `npm test` describes this repository in its variables.
  const inherited = Object.entries(process.env).filter(([name]) => !/^(?:npm_(?!config_registry)|UV_|PIP_|CI$)/.test(name));
  const PATH = `${root}/tools/bin:${dirname(python)}:${process.env.PATH}`;
  env = { ...Object.fromEntries(inherited), PATH, UV_DEFAULT_INDEX: index.url, UV_NO_CACHE: '1', XDG_DATA_HOME: root };
}, 120_000);
afterAll(async () => {
  index?.stop();
  await cluster?.stop();
  rmSync(root, { recursive: true, force: true });
});

const newNode = (): TestNode => createTestNode(root, { pangu: cluster.pangu, nuwa: cluster.cluster.nuwa, env });

/** @returns the files with their lock file, and what the command prints after the install */
async function asAuthor(files: Files, install: string, command: string): Promise<{ given: Files; printed: string }> {
  const cwd = mkdtempSync(join(root, 'author-'));
  writeFiles(cwd, files);
  const bins = ['.venv/bin', 'packages/app/node_modules/.bin', 'node_modules/.bin'].map((each) => join(cwd, each)).join(':');
  const { stdout } = await promisify(execFile)('sh', ['-ec', `(${install}) >&2; PATH=${bins}:$PATH; ${command}`], { cwd, env });
  const locks = ['package-lock.json', 'pnpm-lock.yaml', 'bun.lock', 'bun.lockb', 'uv.lock'].filter((name) => existsSync(join(cwd, name)));
  return { given: { ...files, ...Object.fromEntries(locks.map((name) => [name, readFileSync(join(cwd, name))])) }, printed: stdout.trim() };
}

const PNPM = 'npx --yes pnpm@10 install';
const member = 'packages/app';

/** The members need different versions of one library, so one of them is nested. */
const nodeWorkspace = (range: string, more = {}): Files => ({
  'package.json': json({ private: true, workspaces: ['packages/*'] }),
  ...(range.startsWith('workspace:') && { 'pnpm-workspace.yaml': 'packages:\n  - packages/*\n' }),
  'packages/core/package.json': json({ name: '@shop/core', version: '1.0.0', bin: { core: 'cli.js' }, dependencies: { semver: '5.7.2' } }),
  'packages/core/index.js': 'module.exports = "old " + require("semver/package.json").version',
  'packages/core/cli.js': '#!/usr/bin/env node\nconsole.log("old", require("./index.js"))',
  'packages/app/package.json': json({ name: 'app', version: '1.0.0', dependencies: { '@shop/core': range, semver: '6.3.1', ...more } }),
  'packages/app/index.js': 'console.log(require("@shop/core"), require("semver/package.json").version)',
});

const edited = (files: Files): Files =>
  Object.fromEntries(
    Object.entries(files).map(([path, text]) => [path, /\.(js|py)$/.test(path) ? String(text).replace('old', 'new') : text]),
  );

describe.skipIf(lacks('pip with a registry', hasRegistry))('a workspace', { timeout: 300_000 }, () => {
  test.each([
    ['npm', 'npm install --no-audit', '^1.0.0'],
    ['pnpm', PNPM, 'workspace:*'],
  ])('of %s has its members, their versions and their commands, and an edit installs nothing', async (_, install, range) => {
    const command = 'node packages/app; core; semver --help | grep ^SemVer; packages/core/node_modules/.bin/semver --help | grep ^SemVer';
    const { given, printed } = await asAuthor(nodeWorkspace(range), install, command);
    expect(printed).toContain('old 5.7.2 6.3.1');
    expect(await (await newNode().prepare({ given, member })).sh(command)).toBe(printed);
    const second = await newNode().prepare({ given: edited(given), member });
    expect([second.log, await second.sh(command)]).toEqual(['', printed.replaceAll('old', 'new')]);
  });

  test.each([
    ['declares', { '@shop/core': '*' }, 'import("@shop/core").then((core) => console.log(core.default === global.core))'],
    ['does not declare', {}, 'console.log(require("@shop/core") === global.core)'],
  ])('shares a member with a library that %s it', async (_, peerDependencies, code) => {
    const plugin = tgzOf({
      'package/package.json': json({ name: 'plugin', version: '1.0.0', peerDependencies }),
      'package/index.js': code,
    });
    const files = { ...nodeWorkspace('*', { plugin: 'file:../../plugin.tgz' }), 'plugin.tgz': plugin };
    const command = `node -e 'global.core = require("@shop/core"); require("plugin")'`;
    const { given, printed } = await asAuthor(files, 'npm install --no-audit', command);
    expect([printed, await (await newNode().prepare({ given })).sh(command)]).toEqual(['true', 'true']);
  });

  test("has what a member's install script makes of its current sources", async () => {
    const given = {
      'package.json': json({ workspaces: ['made'] }),
      'made/package.json': json({ name: 'made', scripts: { postinstall: 'cp source.js index.js' } }),
      'made/source.js': 'console.log("old")',
      'made/index.js': '',
    };
    const node = newNode();
    const run = async (files: Files): Promise<string> => (await node.prepare({ given: files })).sh(`node -e 'require("made")'`);
    expect([await run(given), await run(edited(given))]).toEqual(['old', 'new']);
  });

  test('of pnpm has its patches and hooks, also without a package.json at its root', async () => {
    const files = {
      'pnpm-workspace.yaml': json({ packages: ['packages/**'], patchedDependencies: { 'ms@2.1.2': 'fixes/ms.patch' } }),
      'fixes/ms.patch':
        'diff --git a/fix.js b/fix.js\nnew file mode 100644\n--- /dev/null\n+++ b/fix.js\n@@ -0,0 +1 @@\n+exports.is = "patched"\n',
      '.pnpmfile.cjs': 'exports.hooks = { readPackage: require("./tools/pin") }',
      'tools/pin.js': 'module.exports = (each) => each.name === "app" ? { ...each, dependencies: { ms: "2.1.2" } } : each',
      'packages/app/package.json': json({ name: 'app', dependencies: { ms: '2.1.3' } }),
      'packages/app/index.js': 'console.log(require("ms/fix").is, require("ms/package.json").version)',
    };
    const { given, printed } = await asAuthor(files, PNPM, 'node packages/app');
    expect([printed, await (await newNode().prepare({ given })).sh('node packages/app')]).toEqual(['patched 2.1.2', printed]);
  });

  const pythonPackage = (directory: string, name: string, dependencies: string[], more = ''): Files => ({
    [join(directory, 'pyproject.toml')]:
      `project = { name = "${name}", version = "1", dependencies = ${json(dependencies)}, scripts.${name} = "${name}:main" }
build-system = { requires = ["uv_build"], build-backend = "uv_build" }\n${more}`,
    [join(directory, `src/${name}/__init__.py`)]: `def main(): print("old ${name}")`,
  });
  const UV_SETTINGS = 'tool.uv.workspace.members = ["packages/*"]\ntool.uv.sources.core.workspace = true\n';
  const CONFLICT = 'tool.uv.conflicts = [[{ package = "app" }, { package = "apart" }]]';
  const VERSIONS = `python3 -c 'import importlib.metadata as m; print(sorted({(d.name, d.version) for d in m.distributions()}))'`;

  test.each<[string, Files, string, string?]>([
    ['without [project]', { 'pyproject.toml': UV_SETTINGS }, 'uv sync'],
    ['without a lock file', { 'pyproject.toml': UV_SETTINGS }, 'uv sync && rm uv.lock'],
    ['whose root needs no member', pythonPackage('.', 'top', [], UV_SETTINGS), 'uv sync --all-packages'],
    ['whose members conflict', { 'pyproject.toml': UV_SETTINGS + CONFLICT }, 'uv sync --package app', member],
  ])('of uv %s has the packages that uv installs, and an edit installs nothing', async (_, top, install, member) => {
    const files = {
      ...top,
      ...pythonPackage('packages/app', 'app', ['core']),
      ...pythonPackage('packages/core', 'core', ['tiny']),
      ...pythonPackage('packages/apart', 'apart', ['other']),
    };
    const command = `${VERSIONS}; app; core; tiny`;
    const { given, printed } = await asAuthor(files, install, command);
    const node = newNode();
    expect(await (await node.prepare({ given, member })).sh(command)).toBe(printed);
    const second = await node.prepare({ given: edited(given), member });
    expect([second.log, await second.sh(command)]).toEqual(['', printed.replaceAll('old', 'new')]);
  });
});

describe.skipIf(lacks('pip with a registry', hasRegistry))('a project of Bun', { timeout: 300_000 }, () => {
  test.each([
    ['bun.lock', true],
    ['bun.lockb', false],
  ])('gets the versions of its %s, and not the newest', async (lock, isText) => {
    const files = { 'package.json': json({ name: 'shop' }), 'bunfig.toml': `install.saveTextLockfile = ${isText}` };
    // The lock file keeps the old version when the range is widened.
    const install = 'npx --yes bun@1 add ms@2.1.1 && npm pkg set dependencies.ms=^2.1.1 && npx --yes bun@1 install';
    const command = `node -p 'require("ms/package.json").version'`;
    const { given, printed } = await asAuthor(files, install, command);
    const manifest = json({ name: 'shop', dependencies: { ms: '^2.1.1' } });
    const task = await newNode().prepare({ given: { 'package.json': manifest, [lock]: given[lock]! } });
    expect([printed, await task.sh(command)]).toEqual(['2.1.1', '2.1.1']);
  });
});
