import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { CreateBucketCommand, PutObjectCommand, S3Client } from '@aws-sdk/client-s3';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { releaseHello } from '../../../infra/cli/demo/hello-releases.ts';
import { clusterLayoutOf } from '../../../infra/directory/layout.ts';
import { newId } from '../../../services/base/ids.ts';
import type { KeyPair } from '../../../services/oss/contract.ts';
import { type AnotherVersion, anotherVersion } from '../../helpers/another-version.ts';
import { openCluster, resultOf, type TestCluster } from '../../helpers/cluster.ts';
import { eventually } from '../../helpers/eventually.ts';
import { pipelines } from '../../helpers/pipelines.ts';
import { SteadyRequests } from '../../helpers/steady-requests.ts';
import { feitian } from '../../infra/feitian.ts';

const PAGE = fileURLToPath(new URL('../../../docs/design/new-service.md', import.meta.url));

/** The files that the page shows: each block of code belongs to the path with which the paragraph above it begins. */
async function shownFiles(): Promise<Record<string, string>> {
  const page = await readFile(PAGE, 'utf8');
  const blocks = page.matchAll(/^`(services\/[\w./-]+)` [^\n]*\n\n```ts\n([\s\S]*?)^```$/gm);
  return Object.fromEntries([...blocks].map(([, path, code]) => [path!, code!]));
}

/** Each of a dozen processes starts anew, one after the other. */
const UPGRADE = { timeout: 900_000 };

/** A restart takes a second or more, so each one still meets several requests. */
const pause = (): Promise<void> => delay(200);

let cluster: TestCluster;
const versions: AnotherVersion[] = [];

beforeAll(async () => {
  cluster = await openCluster({ nodes: 2, nuwaServers: 3, together: false });
  await releaseHello(cluster, '1.0.0');
  await (await cluster.rollOut('1.0.0')).result();
});
afterAll(async () => {
  await cluster?.stop();
  for (const version of versions) await version.remove();
});

async function upgradeTo(...version: Parameters<typeof anotherVersion>) {
  const other = await anotherVersion(...version);
  versions.push(other);
  return await other.feitian('upgrade', '--dir', cluster.dir);
}

async function pids(): Promise<Record<string, number | undefined>> {
  const { processes } = await cluster.cluster.status();
  return Object.fromEntries(processes.map(({ role, node, instance, pid }) => [`${role} ${node ?? instance ?? ''}`.trim(), pid]));
}

/** A job that ends when the file exists. */
function waitingJob(gate: string) {
  return { name: 'waits', tasks: { wait: { run: { command: ['sh', '-c', `until [ -e "${gate}" ]; do sleep 0.2; done`] } } } };
}

test.each([
  ['--rollback', 'keeps no copy of its previous version'],
  ['--irreversible', 'need a cluster that'],
  ['--force', 'need a cluster that'],
  ['--timeout=10m', 'need a cluster that'],
])('a local cluster refuses upgrade %s', async (flag, reason) => {
  const { code, stderr } = await feitian(['upgrade', flag, '--dir', cluster.dir]);
  expect([code, stderr]).toEqual([2, expect.stringContaining(reason)]);
});

test('an upgrade changes nothing if its workflows cannot continue those that run', UPGRADE, async () => {
  const gate = join(cluster.dir, 'gate');
  const job = await cluster.submit(waitingJob(gate));
  await eventually(async () => expect((await job.describe()).raw.pendingActivities).not.toEqual([]));
  const before = await pids();
  const { code, stderr } = await upgradeTo('98.0.0', {
    'workflows/fuxi/fuxi-job.ts': [
      'import { beginCountingJob',
      "import { sleep } from '@temporalio/workflow';\nimport { beginCountingJob",
      '  beginCountingJob();',
      '  await sleep(1); beginCountingJob();',
    ],
  });
  expect([code, stderr]).toEqual([
    1,
    expect.stringContaining(`98.0.0 cannot continue these workflows, so nothing was changed:\n  ${job.workflowId}`),
  ]);
  expect(await pids()).toEqual(before);
  await writeFile(gate, '');
  await resultOf(job);
});

test('an upgrade goes back if a process of the new version does not start', UPGRADE, async () => {
  const before = await pids();
  const { version } = await cluster.cluster.status();
  const { code, stderr } = await upgradeTo('99.0.0', {
    // Not in a service: then the workflows would be compiled again.
    'infra/cli/cluster/load-role.ts': [
      '  const start = await loadRole(name);',
      "  if (name === 'fuxi-master') throw new Error('this version has a fault');\n  const start = await loadRole(name);",
    ],
  });
  expect([code, stderr]).toEqual([1, expect.stringMatching(/fuxi-master ended with exit code 1[\s\S]*this version has a fault/)]);
  expect(stderr).toContain(`The cluster runs ${version} again`);
  expect(await cluster.cluster.status()).toMatchObject({ state: 'ready', version });
  const after = await pids();
  expect(Object.keys(after).sort()).toEqual(Object.keys(before).sort());
  // What comes later in the order was never touched.
  for (const name of ['postgres', 'temporal', 'tubo node-1', 'worker', 'router']) expect([name, after[name]]).toEqual([name, before[name]]);
});

test('an upgrade is noticed neither by jobs and pipelines, nor by clients of Pangu, Nuwa, S3 and services', UPGRADE, async () => {
  const { deployGated, startGated, killGatedWorker } = pipelines(() => cluster);
  await deployGated(1);
  const approve = await startGated('2026-01-01');
  const before = await pids();
  const working = { on: true };
  const lock = await cluster.nuwa.lock('/upgrade/lock');
  const requests = new SteadyRequests(cluster.cluster.info.router!.http, { repeats: true, wait: pause });
  const { endpoint, region } = cluster.cluster.info.oss!;
  const credentials = JSON.parse(await readFile(clusterLayoutOf(cluster.dir).s3KeyFile, 'utf8')) as KeyPair;
  const s3 = new S3Client({ endpoint, region, credentials });
  await s3.send(new CreateBucketCommand({ Bucket: 'upgrade' }));
  const storing = (async () => {
    for (let i = 0; working.on; i++, await pause()) await s3.send(new PutObjectCommand({ Bucket: 'upgrade', Key: `${i}`, Body: 'x' }));
    s3.destroy();
  })();
  const writing = (async () => {
    for (let i = 0; working.on; i++, await pause()) {
      await cluster.pangu.writeFile(`/upgrade/${i}`, `${i}`, { parents: true });
      expect(String(await cluster.pangu.readFile(`/upgrade/${i}`))).toBe(`${i}`);
    }
  })();
  const jobs = (async () => {
    let done = 0;
    for (; working.on; done++)
      await resultOf(
        await cluster.submit({ name: 'short', tasks: { nap: { run: { command: ['sleep', '3'] }, instances: 4 } } }, newId('short')),
      );
    return done;
  })();

  const roles = [
    'import { kuafuProxyRole }',
    "import { helloRole } from '../../services/hello/role.ts';\nimport { kuafuProxyRole }",
    '  kuafuProxyRole,\n',
    '  kuafuProxyRole,\n  helloRole,\n',
  ];
  // The waiting run could not replay with this library.
  const library = ['  job.isOpen = false;', '  job.isOpen = false; await sleep(1);'];
  const changes = { 'infra/roles/all.ts': roles, 'services/fuxi/pipeline/jobs.cjs': library };
  const { code, stdout, stderr } = await upgradeTo('100.0.0', changes, await shownFiles());
  working.on = false;
  expect([code, stderr]).toEqual([0, 'feitian: preparing the first start of this version …\n']);
  expect(stdout).toMatch(/upgraded from \S+ to 100\.0\.0/);
  await Promise.all([writing, storing]);
  expect(await jobs).toBeGreaterThan(0);
  await requests.stop();
  expect([requests.failures, requests.pids.size]).toEqual([[], 2]);
  expect([lock.held, lock.lost.aborted]).toEqual([true, false]);
  await lock.release();
  // The pipeline's worker starts again as the new version of Feitian.
  await killGatedWorker();
  expect(await approve()).toEqual([{ day: '2026-01-01', code: 1, program: 1 }]);

  expect(await cluster.cluster.status()).toMatchObject({ state: 'ready', version: '100.0.0' });
  const after = await pids();
  const same = Object.keys(before).filter((name) => before[name] === after[name]);
  expect([Object.keys(after).sort(), same.sort()]).toEqual([[...Object.keys(before), 'hello'].sort(), ['postgres', 'temporal']]);
});

test('the service of the page about new services came with the upgrade, with a key, metrics and a row in the status', async () => {
  const run = async (...args: string[]): Promise<string> => {
    const { code, stdout, stderr } = await versions.at(-1)!.feitian(...args, '--dir', cluster.dir);
    expect([code, code && stderr]).toEqual([0, 0]);
    return stdout;
  };
  const { children } = await cluster.nuwa.list('/services/metrics');
  expect(children.map(({ value }) => JSON.parse(Buffer.from(value).toString()).attributes.role)).toContain('hello');
  expect(await run('status')).toMatch(/^hello .* ready\b/m);
  expect(await run('key', 'list')).toContain('service/hello');
  expect(JSON.parse(await run('rpc', 'call', `nuwa://${cluster.cluster.info.name}/hello/`, 'hello.greet', '{"name": "Ann"}'))).toEqual({
    text: 'hello Ann',
  });
});
