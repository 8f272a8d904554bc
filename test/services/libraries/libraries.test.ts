import { execFileSync, spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import { chmodSync, existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { cleanLibraries } from '../../../infra/worker/background/clean-libraries.ts';
import { silentLogger } from '../../../services/base/log.ts';
import { processStartTime } from '../../../services/base/process.ts';
import type { FuxiError } from '../../../services/fuxi/contract.ts';
import { ArchiveStore } from '../../../services/libraries/archive-store.ts';
import { LIBRARIES_DIRECTORY } from '../../../services/libraries/contract.ts';
import type { Tree } from '../../../services/libraries/tree-process.ts';
import { eventually } from '../../helpers/eventually.ts';
import { type PanguCluster, startPanguCluster } from '../../helpers/pangu-cluster.ts';
import { lacks } from '../../helpers/requirements.ts';
import { RUN_SEED } from '../../helpers/seeds.ts';
import { createTestNode, type Prepared, type TestNode } from './test-node.ts';
import { downloadInstallers, type Files, serveIndex, type TestIndex, tgzOf, wheel, writeFiles } from './tiny-packages.ts';

const root = mkdtempSync(join(tmpdir(), 'feitian-test-libraries-'));
const hasRegistry = downloadInstallers(join(root, 'tools'));
const WHEELS = {
  ...wheel('tiny', '1.0'),
  ...wheel('tiny', '2.0'),
  ...wheel('other', '1.0', {
    'colorsys.py': 'raise SystemExit("a backport hides the standard module")',
    'other.pth': 'import os; os.environ["PTH"] = "read"',
  }),
  ...wheel('pyarrow', '15.0'),
  ...wheel('pyarrow', '30.0'),
  ...wheel('numpy', '1.26'),
};
const DAY_MS = 86_400_000;

let cluster: PanguCluster;
let index: TestIndex;
let env: Record<string, string>;
let pythonDirectory: string;

beforeAll(async () => {
  [cluster, index] = await Promise.all([startPanguCluster({ nodes: [{ id: 'n1', rack: 'r1' }] }), serveIndex(WHEELS)]);
  // The interpreter itself starts much faster than the shim of a version manager.
  pythonDirectory = dirname(execFileSync('python3', ['-c', 'import sys; print(sys.executable)'], { encoding: 'utf8' }).trim());
  env = {
    PATH: `${root}/tools/bin:${pythonDirectory}:/usr/bin:/bin`,
    HOME: root,
    PIP_INDEX_URL: index.url,
    npm_config_registry: index.url,
  };
}, 60_000);
afterAll(async () => {
  index?.stop();
  await cluster?.stop();
  rmSync(root, { recursive: true, force: true });
});

const newNode = (nodeEnv: NodeJS.ProcessEnv = env): TestNode =>
  createTestNode(root, { pangu: cluster.pangu, nuwa: cluster.cluster.nuwa, env: nodeEnv });
const versionOf = (task: Prepared, name: string): Promise<string> => task.sh(`python3 -c 'import ${name}; print(${name}.VERSION)'`);
const keyOf = ({ env: { PYTHONPATH } }: Prepared): string => /python-\w{40}/.exec(PYTHONPATH!)![0];
const archiveOf = (task: Prepared): string => `${LIBRARIES_DIRECTORY}/${keyOf(task)}.tgz`;
const failureOf = (preparing: Promise<unknown>): Promise<FuxiError> =>
  preparing.then(
    () => expect.unreachable(),
    (error) => error,
  );

/** A local npm package whose install script runs this shell command. */
const nodeProject = (script: string): Files => ({
  'package.json': JSON.stringify({ dependencies: { tiny: 'file:tiny.tgz' }, scripts: { postinstall: script } }),
  'tiny.tgz': tgzOf({ 'package/package.json': '{ "name": "tiny", "version": "1.0.0" }', 'package/index.js': 'module.exports = 1' }),
});

/** A node whose uploads wait for `proceed` before they get their name. It fails them with an error. */
function slowNode(nodeEnv = env): { node: TestNode; proceed(error?: Error): void } {
  let proceed!: (error?: Error) => void;
  const gate = new Promise<Error | undefined>((resolve) => (proceed = resolve));
  const rename = (from: string, to: string) => gate.then((error) => (error ? Promise.reject(error) : cluster.pangu.rename(from, to)));
  const pangu = new Proxy(cluster.pangu, { get: (real, name) => (name === 'rename' ? rename : Reflect.get(real, name).bind(real)) });
  return { node: createTestNode(root, { pangu, nuwa: cluster.cluster.nuwa, env: nodeEnv }), proceed };
}

describe.skipIf(lacks('pip with a registry', hasRegistry))('libraries', { timeout: 60_000 }, () => {
  test('are installed once for many containers and nodes, and again for another quota group', async () => {
    const nodes = [newNode(), newNode(), newNode()];
    const task = { requirements: ['tiny==1.0'], quotaGroup: 'once' };
    const all = await Promise.all(nodes.flatMap((node) => [node.prepare(task), node.prepare(task)]));
    expect(all.filter(({ log }) => log.includes('+ tiny==1.0'))).toHaveLength(1);
    expect(await Promise.all(all.map((each) => each.sh('tiny')))).toEqual(all.map(() => '1.0'));
    expect(nodes.map(({ cacheDirectory }) => readdirSync(cacheDirectory).length)).toEqual([1, 1, 1]);
    expect(await nodes[0]!.prepare(task)).toMatchObject({ log: '', env: { PYTHONPATH: all[0]!.env.PYTHONPATH } });
    expect((await nodes[0]!.prepare({ ...task, quotaGroup: 'another' })).log).toContain('+ tiny==1.0');
  });

  test("are read-only, get bytecode at their first import, and are all that Python sees after the standard library, without the node's settings", async () => {
    const task = await newNode().prepare({ requirements: ['other'] });
    expect(Object.keys(task.env).sort()).toEqual(['PATH', 'PYTHONPATH']);
    const script = 'import colorsys, importlib.util, os, other; print(importlib.util.find_spec("pip"), os.environ["PTH"])';
    expect(await task.sh(`python -c '${script}'`)).toBe('None read');
    expect(await task.sh('head -n 1 $(command -v other)')).toBe('#!/usr/bin/env python3');
    const library = join(task.env.PYTHONPATH!, 'other');
    expect(statSync(join(library, '__init__.py')).mode & 0o777).toBe(0o444);
    expect(readdirSync(join(library, '__pycache__'))).toHaveLength(1);
  });

  test('are used before their upload has ended, while another node waits for the same versions', async () => {
    const older = await serveIndex(wheel('tiny', '0.5'));
    const { node, proceed } = slowNode({ ...env, PIP_INDEX_URL: older.url });
    const asked = { requirements: ['tiny'], quotaGroup: 'early', isEager: true as const };
    const [first, second] = [await node.prepare(asked).finally(older.stop), await node.prepare(asked)];
    const elsewhere = newNode().prepare(asked);
    expect([await first.sh('tiny'), await second.sh('tiny'), second.log]).toEqual(['0.5', '0.5', '']);
    expect(await Promise.race([first.stored, second.stored, elsewhere, 'waiting'])).toBe('waiting');
    proceed();
    expect(await (await elsewhere).sh('tiny')).toBe('0.5');
    await Promise.all([second.stored, node.libraries.idle()]);
  });

  test('whose upload has failed count for no result, and are not used again', async () => {
    const older = await serveIndex(wheel('tiny', '0.5'));
    const { node, proceed } = slowNode({ ...env, PIP_INDEX_URL: older.url });
    const asked = { requirements: ['tiny'], quotaGroup: 'lost' };
    const first = await node.prepare({ ...asked, isEager: true }).finally(older.stop);
    proceed(new Error('outage'));
    await expect(first.stored).rejects.toThrow('outage');
    for (const each of [newNode(), node]) expect(await (await each.prepare(asked)).sh('tiny')).toBe('2.0');
  });

  test('that a program changes during their upload are not stored, and the next attempt starts after the upload', async () => {
    const asked = { requirements: ['tiny'], quotaGroup: 'changed', isEager: true as const };
    const first = await newNode().prepare({ ...asked, isEager: undefined });
    await cluster.pangu.rm(archiveOf(first));
    const tree: Tree = { directories: [], files: [['tiny/__init__.py', 'as it was before']] };
    const source = { directory: first.env.PYTHONPATH!, tree };
    const uploading = new ArchiveStore(cluster.pangu).upload(keyOf(first), source, undefined, new AbortController().signal);
    await expect(uploading).rejects.toThrow('a program has changed');
    const node = newNode();
    const next = await node.prepare(asked);
    rmSync(join(next.env.PYTHONPATH!, 'tiny/__init__.py'));
    await Promise.all([next.stored, node.libraries.idle()]);
    expect(await (await newNode().prepare(asked)).sh('tiny')).toBe('2.0');
  });

  test('come from requirements.txt as Windows saves it, with its includes and local wheels, and from the list', async () => {
    const text = '\uFEFF# Größe\r\n-r more/base.txt\r\n./wheels/mine-3.0-py3-none-any.whl\r\n';
    const given = {
      'requirements.txt': Buffer.from(text, 'utf16le'),
      'more/base.txt': '\uFEFF-c limits.txt\r\ntiny\r\n',
      'more/limits.txt': 'tiny<2\npyarrow==15.0',
      'wheels/mine-3.0-py3-none-any.whl': Object.values(wheel('mine', '3.0'))[0]!,
    };
    const node = newNode();
    const prepare = (files: Files) => node.prepare({ given: files, requirements: ['other'], needsArrow: true });
    expect(await (await prepare(given)).sh('tiny; mine; other; pyarrow')).toBe('1.0\n3.0\n1.0\n15.0');
    expect((await prepare({ ...given, 'main.py': '', 'more/limits.txt': 'tiny<2 # why\r\npyarrow==15.0\n' })).log).toBe('');
    const rebuilt = Object.values(wheel('mine', '3.0', { 'mine/__init__.py': 'VERSION = "new"' }))[0]!;
    expect(await versionOf(await prepare({ ...given, 'wheels/mine-3.0-py3-none-any.whl': rebuilt }), 'mine')).toBe('new');
  });

  test('include a recent pyarrow for functions, also beside hashes, unless it is pinned or NumPy is old', async () => {
    const hash = createHash('sha256').update(WHEELS['tiny-1.0-py3-none-any.whl']!).digest('hex');
    const hashed = await newNode().prepare({ given: { 'requirements.txt': `tiny==1.0 \\\n  --hash=sha256:${hash}\n` }, needsArrow: true });
    expect(await hashed.sh('tiny; pyarrow')).toBe('1.0\n30.0');
    for (const requirement of ['pyarrow==15.0', 'numpy<2'])
      expect(await (await newNode().prepare({ requirements: [requirement], needsArrow: true })).sh('pyarrow')).toBe('15.0');
  });

  test("come from the index that requirements.txt names, instead of the node's", async () => {
    const own = await serveIndex(wheel('tiny', '0.5'));
    const task = await newNode()
      .prepare({ given: { 'requirements.txt': `--index-url ${own.url}\ntiny` } })
      .finally(own.stop);
    expect(await task.sh('tiny')).toBe('0.5');
  });

  test('come from pyproject.toml, in the versions of uv.lock', async () => {
    const project = '[project]\nname = "shop"\nversion = "1"\nrequires-python = ">=3.8"\ndependencies = ["tiny"]\n';
    const unlocked = await newNode().prepare({ given: { 'pyproject.toml': project } });
    expect(await unlocked.sh('tiny')).toBe('2.0');
    const lock = await unlocked.sh(`uv lock -q --no-cache --resolution lowest --default-index ${index.url} && cat uv.lock`);
    expect(await (await newNode().prepare({ given: { 'pyproject.toml': project, 'uv.lock': lock } })).sh('tiny')).toBe('1.0');
  });

  test('are installed on a node with neither uv, pip nor ensurepip, from the index and with the login in pip.conf', async () => {
    const [pip] = readdirSync(join(root, 'tools')).filter((name) => name.startsWith('pip-'));
    const wheels = { ...WHEELS, [pip!]: readFileSync(join(root, 'tools', pip!)) };
    const own = await serveIndex(wheels, 'node:s3cret');
    const home = join(root, 'bare');
    const hide = `echo "import sys; sys.modules['ensurepip'] = None" > $(echo lib/*/site-packages)/hide.pth`;
    writeFiles(home, { '.config/pip/pip.conf': `[global]\nindex-url = ${own.url}\n` });
    execFileSync('sh', ['-c', `${pythonDirectory}/python3 -m venv --without-pip . && ${hide}`], { cwd: home });
    const node = newNode({ PATH: `${home}/bin`, HOME: home });
    const task = await node.prepare({ requirements: ['tiny'], quotaGroup: 'bare' }).finally(own.stop);
    expect(task.log).toContain('Successfully installed tiny-2.0');
    expect(task.log).not.toContain('s3cret');
    expect(execFileSync('tiny', { env: task.env, encoding: 'utf8' })).toBe('2.0\n');
  });

  test("that can't be installed fail with the installer's reason, and leave nothing", async () => {
    const node = newNode();
    const { code, reason } = await failureOf(node.prepare({ requirements: ['tiny==9'] }));
    expect(code).toBe('InstallFailed');
    expect(reason).toMatch(/^[^\n]*no version of tiny==9[^\n]*\nend of the installer's output:\n/);
    expect(readdirSync(node.cacheDirectory)).toEqual([]);
    expect((await failureOf(newNode({ PATH: root }).prepare({ requirements: ['tiny'] }))).reason).toContain(
      'python3, which on this node is not installed',
    );
  });

  test('of Node.js come from package.json and its lock file, without Feitian', async () => {
    const author = join(root, 'author');
    const document = {
      dependencies: { tiny: 'file:tiny.tgz', mine: 'file:mine', feitian: 'file:../feitian' },
      scripts: { prepare: 'false' },
    };
    const given = {
      ...nodeProject(''),
      'package.json': JSON.stringify(document),
      'mine/package.json': '{ "name": "mine", "version": "1.0.0", "bin": "index.js" }',
      'mine/index.js': '#!/usr/bin/env node\nconsole.log("mine")',
    };
    writeFiles(author, given);
    writeFiles(join(root, 'feitian'), { 'package.json': '{ "name": "feitian", "version": "1.0.0" }' });
    execFileSync('npm', ['install', '--package-lock-only', '--ignore-scripts', '--offline', '--no-audit'], { cwd: author });
    const task = await newNode({ ...env, PATH: process.env.PATH }).prepare({
      given: { ...given, 'package-lock.json': readFileSync(join(author, 'package-lock.json')) },
    });
    expect(task.log).toContain('$ npm ci');
    expect(await task.sh(`node -p 'require("tiny")'; mine; ls node_modules/`)).toBe('1\nmine\nmine\ntiny');
  });

  test('are made again when a file of the cache is damaged or removed, or the archive is', async () => {
    const node = newNode();
    const asked = { requirements: ['tiny==2.0'], quotaGroup: 'damage' };
    let task = await node.prepare(asked);
    const file = (): string => join(task.env.PYTHONPATH!, 'tiny/__init__.py');
    const edit = (): void => {
      chmodSync(file(), 0o644);
      writeFileSync(file(), readFileSync(file(), 'utf8').replace('2.0', '6.6'));
    };
    for (const damage of [edit, () => rmSync(file()), () => rmSync(node.cacheDirectory, { recursive: true })]) {
      damage();
      task = await node.prepare(asked);
      expect([task.log, readFileSync(file(), 'utf8')]).toEqual(['', expect.stringContaining('2.0')]);
    }
    const bytes = await cluster.pangu.readFile(archiveOf(task));
    const at = 10 + (RUN_SEED % (bytes.length - 20));
    const flipped = Buffer.from(bytes).fill(bytes[at]! ^ 0xff, at, at + 1);
    for (const damaged of [bytes.subarray(0, at), flipped, undefined]) {
      await (damaged ? cluster.pangu.writeFile(archiveOf(task), damaged) : cluster.pangu.rm(archiveOf(task)));
      task = await node.prepare(asked);
      expect([task.log, await task.sh('tiny')]).toEqual([expect.stringContaining('+ tiny==2.0'), '2.0']);
    }
  });

  test('are not awaited by a cancelled batch, and the next waiter takes over a cancelled install', async () => {
    const slow = await serveIndex(WHEELS);
    slow.isHanging = true;
    const [first, second] = [newNode({ ...env, PIP_INDEX_URL: slow.url }), newNode()];
    const asked = { requirements: ['tiny'], quotaGroup: 'cancel' };
    const [installer, waiters] = [new AbortController(), new AbortController()];
    const installing = failureOf(first.prepare({ ...asked, signal: installer.signal }));
    await eventually(() => expect(slow.requests).not.toEqual([]));
    const waiting = [first, second].map((node) => failureOf(node.prepare({ ...asked, signal: waiters.signal })));
    await eventually(async () => {
      const locks = await cluster.cluster.nuwa.list('/fuxi/libraries');
      expect(await Promise.all(locks.children.map(async ({ path }) => (await cluster.cluster.nuwa.list(path)).children.length))).toContain(
        2,
      );
    });
    const next = second.prepare(asked);
    waiters.abort();
    await Promise.all(waiting);
    installer.abort();
    expect((await installing).code).not.toBe('InstallFailed');
    expect(await (await next).sh('tiny')).toBe('2.0');
    slow.stop();
  });

  test('are installed by another node when one is killed in an install, whose installer then ends', async () => {
    const pidFile = join(root, 'installer.pid');
    const given = {
      'package.json': JSON.stringify({
        dependencies: { a: 'file:a' },
        scripts: { postinstall: `[ -e ${pidFile} ] || { echo $$ > ${pidFile}; sleep 600; }` },
      }),
      'a/package.json': '{}',
    };
    const nodeEnv = { ...env, PATH: process.env.PATH };
    const config = { parent: root, cluster: cluster.pangu.cluster, nuwaAddress: cluster.nuwaAddress, env: nodeEnv, task: { given } };
    const child = spawn(
      process.execPath,
      ['--import', 'tsx', fileURLToPath(new URL('run-node.ts', import.meta.url)), JSON.stringify(config)],
      { stdio: 'inherit' },
    );
    try {
      await eventually(() => expect(readFileSync(pidFile, 'utf8')).toMatch(/\n/), 30_000);
    } finally {
      child.kill('SIGKILL');
    }
    expect((await newNode(nodeEnv).prepare({ given })).log).toContain('$ npm install');
    expect(await processStartTime(Number(readFileSync(pidFile, 'utf8')))).toBeUndefined();
  });

  test('expire on nodes and in Pangu with what a dead node left, but not while they are in use', async () => {
    const { pangu } = cluster;
    const node = newNode();
    const [used, unused] = [
      await node.prepare({ needsArrow: true, quotaGroup: 'used' }),
      await node.prepare({ needsArrow: true, quotaGroup: 'unused' }),
    ];
    unused.release();
    writeFiles(join(node.cacheDirectory, `${keyOf(used)}.incomplete`), { 'python/half.py': '' });
    const upload = `${archiveOf(used)}.incomplete`;
    await pangu.writeFile(upload, 'half');
    await node.libraries.sweep(Date.now() - DAY_MS);
    expect(readdirSync(node.cacheDirectory)).toHaveLength(2);

    const paths = [archiveOf(used), archiveOf(unused), upload];
    for (const path of paths) await pangu.utimes(path, { modifiedAtMs: Date.now() - 31 * DAY_MS });
    await node.libraries.sweep(Date.now() + DAY_MS);
    await cleanLibraries({ pangu, log: silentLogger });
    expect([used, unused].map((task) => existsSync(task.env.PYTHONPATH!))).toEqual([true, false]);
    expect(await Promise.all(paths.map(async (path) => (await pangu.glob(path)).length))).toEqual([1, 0, 0]);
  });

  test('from the registry: a compiled package is installed by a downloaded uv, and not again for a second job', {
    timeout: 300_000,
  }, async () => {
    const node = newNode(process.env);
    const asked = { requirements: ['ujson==5.10'] };
    expect((await node.prepare(asked)).log).toContain('+ ujson==5.10.0');
    const second = await node.prepare(asked);
    expect(second.log).toBe('');
    expect(await second.sh(`python3 -c 'import ujson; print(ujson.dumps(3))'`)).toBe('3');
  });
});
