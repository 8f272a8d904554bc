import { chmodSync, existsSync, mkdtempSync, readFileSync, rmSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { newId } from '../../../../services/base/ids.ts';
import { silentLogger } from '../../../../services/base/log.ts';
import { processStartTime } from '../../../../services/base/process.ts';
import type { BatchRequest } from '../../../../services/fuxi/batch-contract.ts';
import { CallStore } from '../../../../services/fuxi/debug/call-store.ts';
import { passedEnvironment } from '../../../../services/fuxi/runner/isolation/environment.ts';
import { toEnvironment } from '../../../../services/fuxi/runner/messages.ts';
import { Assignments } from '../../../../services/fuxi/tubo/assignments.ts';
import { AttemptTable, logFile } from '../../../../services/fuxi/tubo/attempt-table.ts';
import { runBatchInContainer } from '../../../../services/fuxi/tubo/batch.ts';
import { Container } from '../../../../services/fuxi/tubo/container.ts';
import { NamedInputs } from '../../../../services/fuxi/tubo/named-inputs.ts';
import { Packages } from '../../../../services/fuxi/tubo/packages.ts';
import { openSandbox, type Sandbox } from '../../../../services/fuxi/tubo/sandbox.ts';
import { Libraries } from '../../../../services/libraries/client.ts';
import { eventually } from '../../../helpers/eventually.ts';
import { type PanguCluster, startPanguCluster } from '../../../helpers/pangu-cluster.ts';
import { lacksRoot } from '../../../helpers/requirements.ts';
import { type Files, tgzOf, writeFiles } from '../../libraries/tiny-packages.ts';

// Inside a sandbox, programs have a /tmp of their own.
const root = mkdtempSync('/var/tmp/feitian-test-libraries-');
const logsDirectory = join(root, 'logs');
const containers: Container[] = [];
let cluster: PanguCluster;
let cache: Libraries;

beforeAll(async () => {
  chmodSync(root, 0o755);
  const compile = (await import('../../../../infra/bin/compile.mjs' as string)) as { compiledMain(): Promise<string> };
  process.env.FEITIAN_BUILD = dirname(await compile.compiledMain());
  cluster = await startPanguCluster({ nodes: [{ id: 'n1', rack: 'r1' }] });
  writeFiles(join(root, 'home'), { '.npmrc': 'init-author-name=of the node', '.netrc': 'machine index login node' });
  chmodSync(join(root, 'home'), 0o700);
  const env = { HOME: join(root, 'home'), FEITIAN_KEY: 'key of the node', HTTPS_PROXY: 'http://127.0.0.1:9', PIP_NO_INDEX: '1' };
  cache = new Libraries({ directory: join(root, 'libraries'), pangu: cluster.pangu, nuwa: cluster.cluster.nuwa, log: silentLogger, env });
}, 120_000);
afterAll(async () => {
  for (const container of containers) await container.end();
  await cache?.close();
  await cluster?.stop();
  rmSync(root, { recursive: true, force: true });
});

async function send(files: Files): Promise<string> {
  const path = `/${newId()}.tgz`;
  await cluster.pangu.writeFile(path, tgzOf(files));
  return path;
}

/** A project with one local library, whose install runs this shell command. */
const project = (postinstall: string): Files => ({
  'package.json': JSON.stringify({ dependencies: { tiny: 'file:tiny' }, scripts: { postinstall } }),
  'tiny/package.json': '{ "name": "tiny", "version": "1.0.0" }',
  'tiny/index.js': 'module.exports = "imported"',
});

function start(
  fields: Partial<BatchRequest>,
  { sandbox, signal, libraries = cache }: { libraries?: Libraries; sandbox?: Sandbox; signal?: AbortSignal } = {},
) {
  const { pangu } = cluster;
  const [runId, directory] = [newId(), join(root, 'containers', newId())];
  const shared = { directory, programs: [], ...(sandbox ? { sandbox: sandbox.next(new Set()) } : {}) };
  const own = toEnvironment({ ...shared, cluster: pangu.cluster, node: 'n1', nuwa: [cluster.nuwaAddress], sharedDirectories: [] });
  const packages = new Packages(join(root, 'packages'), pangu);
  const container = new Container({
    ...shared,
    env: { ...passedEnvironment(process.env), ...own },
    packages,
    libraries: { cache: libraries, logsDirectory },
  });
  containers.push(container);
  const request: BatchRequest = {
    job: { workflowId: 'job', runId, name: 'job', user: 'tester' },
    task: 't',
    taskWorkflowId: 'job/t',
    taskRunId: runId,
    batch: 1,
    container: { id: runId, node: 'n1' },
    resources: { cpu: 1, memoryMiB: 256, virtual: {} },
    program: { kind: 'command', command: ['true'] },
    libraries: { files: true },
    input: { kind: 'none' },
    output: { kind: 'none' },
    attempts: [{ instance: 0, attempt: 1, backup: false }],
    budgetMs: 600_000,
    ...fields,
  };
  const signals: unknown[] = [];
  const workflows = {
    async signal(...args: unknown[]) {
      signals.push(args[3]);
      return 'sent' as const;
    },
  };
  const assignments = new Assignments({ pangu, secrets: { read: async () => ({}) }, host: '127.0.0.1' });
  const services = {
    pangu,
    workflows,
    assignments,
    namedInputs: new NamedInputs({} as never, { pangu } as never, []),
    turns: undefined as never,
    failedCalls: new CallStore(logsDirectory, pangu, silentLogger),
    table: new AttemptTable(),
    logsDirectory,
    log: silentLogger,
  };
  const control = { signal: signal ?? new AbortController().signal, heartbeat: () => {} };
  const file = logFile(logsDirectory, { runId, task: 't', instance: 0, attempt: 1 });
  const results = runBatchInContainer(request, container, control, services).then((batch) => batch.results);
  return { container, results, signals, file, log: () => readFileSync(file, 'utf8') };
}

describe('a container', { timeout: 60_000 }, () => {
  test("installs what the document's files ask for, and only the first job's log shows that", async () => {
    const programs = await send({
      'package.json': 'is replaced',
      'main.mjs': 'import tiny from "tiny"; export const main = { run: () => console.log(tiny) };',
    });
    const fields = { programs, files: await send(project('echo built')), program: { kind: 'module' as const, module: 'main.mjs#main' } };
    const first = start(fields);
    expect(await first.results).toMatchObject([{ ok: true }]);
    expect(first.log()).toMatch(/^\$ npm install.*\nbuilt\n.*\nimported\n$/s);
    const second = start(fields);
    await second.results;
    expect(second.log()).toBe('imported\n');
    expect(second.container.libraryEnvironment).toEqual({ PATH: expect.stringMatching(/^[^:]*node_modules\/\.bin:/) });
  });

  test('runs its program before the libraries are stored, and has no result if that fails', async () => {
    let fail!: (error: Error) => void;
    const stored = new Promise((_, reject) => (fail = reject));
    const libraries = { provide: async () => ({ env: {}, stored, release() {} }) } as unknown as Libraries;
    const program = { kind: 'command' as const, command: ['sh', '-c', 'echo ran >&2'] };
    const { results, log, signals } = start({ programs: await send(project('')), program }, { libraries });
    await eventually(() => expect(signals).toMatchObject([{ isInstalling: true }]), 50_000);
    await eventually(() => expect(log()).toMatch(/^ran\nfeitian: waiting until the new libraries are stored/));
    fail(new Error('outage'));
    expect(await results).toMatchObject([{ code: 'StorageFailed', message: 'could not store the libraries: outage' }]);
  });

  test('fails all attempts of a batch after one failed install', async () => {
    const attempts = [0, 1].map((instance) => ({ instance, attempt: 1, backup: false }));
    const { results, log } = start({ programs: await send({ 'package.json': '{ "dependencies": { "a": "file:none.tgz" } }' }), attempts });
    const failure = { code: 'InstallFailed', message: expect.stringMatching(/^[^\n]*no such file[^\n]*none\.tgz/) };
    expect(await results).toMatchObject([failure, failure]);
    expect(log().match(/\$ npm install/g)).toHaveLength(1);
  });

  test('kills the installer of a cancelled batch', async () => {
    const cancel = new AbortController();
    const { results, log } = start({ programs: await send(project('echo pid $$; sleep 600')) }, { signal: cancel.signal });
    const pid = await eventually(() => Number(/^pid (\d+)/m.exec(log())![1]));
    cancel.abort();
    expect(await results).toMatchObject([{ code: 'Killed' }]);
    await eventually(async () => expect(await processStartTime(pid)).toBeUndefined());
  });

  test('installs nothing for a package that has node_modules', async () => {
    const { results, container } = start({ package: await send({ ...project('false'), 'node_modules/tiny/index.js': '' }) });
    expect([await results, container.libraryEnvironment]).toMatchObject([[{ ok: true }], {}]);
  });
});

describe.skipIf(lacksRoot())('a container in a sandbox', { timeout: 60_000 }, () => {
  let sandbox: Sandbox;
  beforeAll(async () => {
    sandbox = await openSandbox(root);
  });
  afterAll(() => sandbox?.close());

  test("installs as its user, with the node's settings but not its keys, and its programs can't change the result", async () => {
    const postinstall =
      'echo "user $(id -u), [$FEITIAN_KEY] $HTTPS_PROXY $(cat ~/.npmrc), $(cat ~/.netrc)"; chmod 4777 tiny/index.js; ln -s /etc/shadow tiny/link';
    const script = 'cd node_modules/tiny; ls; echo "[$HTTPS_PROXY]"; ! touch new && ! rm -f index.js && ! chmod u+w index.js';
    const program = { kind: 'command' as const, command: ['sh', '-c', `{ ${script}; } >&2`] };
    const { results, container, log, file } = start({ programs: await send(project(postinstall)), program }, { sandbox });
    expect(await results).toMatchObject([{ ok: true }]);
    expect(log()).toContain(`user ${container.uid}, [] http://127.0.0.1:9 init-author-name=of the node, machine index login node`);
    expect(log()).toContain('project/tiny/link is left out');
    expect(log()).toContain('index.js\npackage.json\n[]\n');
    const installed = statSync(join(container.directory, 'node_modules/tiny/index.js'));
    expect([installed.uid, installed.mode & 0o7777]).toEqual([0, 0o555]);
    expect(statSync(file)).toMatchObject({ gid: container.uid, mode: 0o100660 });
  });

  test('installs with a user name, a home and a /dev/shm of its own', async () => {
    const file = `/dev/shm/${newId('feitian-test')}`;
    const postinstall = `touch ${file} ~/written && test ~ -ef ~job && echo "installed by $(whoami) $USER"`;
    const { results, log } = start({ programs: await send(project(postinstall)) }, { sandbox });
    expect(await results).toMatchObject([{ ok: true }]);
    expect(log()).toContain('\ninstalled by job job');
    expect(existsSync(file)).toBe(false);
  });

  test("finds the project's package and script in its working directory, and can't change its environment", async () => {
    const programs = await send({
      'pyproject.toml': '[project]\nname = "shop"\nversion = "1"\nscripts.shop = "shop:main"\n[build-system]\nrequires = ["missing"]',
      'src/shop/__init__.py': 'def main(): print(__file__)',
    });
    const program = {
      kind: 'command' as const,
      command: ['sh', '-c', 'shop >&2 && ! touch "$(command -v shop)" && ! touch "$(dirname "$(command -v shop)")/new"'],
    };
    const { results, container, log } = start({ programs, program }, { sandbox });
    expect(await results).toMatchObject([{ ok: true }]);
    expect(log()).toContain(`${container.directory}/work/src/shop/__init__.py`);
    expect(log()).not.toContain('Traceback');
  });

  test('gives an install more memory than its task has', async () => {
    const cancel = new AbortController();
    const { results, container, log } = start(
      { programs: await send(project('echo started; sleep 600')) },
      { sandbox, signal: cancel.signal },
    );
    await eventually(() => expect(log()).toContain('\nstarted'));
    expect(container.limited).toMatchObject({ pid: expect.any(Number), uid: container.uid, memoryMiB: 4_096 });
    cancel.abort();
    expect(await results).toMatchObject([{ code: 'Killed' }]);
  });
});
