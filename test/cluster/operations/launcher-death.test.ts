import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { mkdir, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { type ClusterHandle, startCluster } from '../../../infra/cluster/launch.ts';
import type { LauncherRecord } from '../../../infra/cluster/launcher-record.ts';
import { clusterLayoutOf } from '../../../infra/directory/layout.ts';
import { lockHolder } from '../../../services/base/file-lock.ts';
import { EXIT_MS_MAX, isSameProcess, processStartTime, waitForExit } from '../../../services/base/process.ts';
import { clearTestDirectories, leftOf, newTestDirectory, recordOf } from '../../helpers/cluster-directories.ts';
import { feitian, startFeitian } from '../../infra/feitian.ts';

/** One node each: what is tested here is the launcher. */
const SMALL = ['--nodes', '1', '--nuwa-servers', '1', '--together', '--no-monitoring'];

afterAll(clearTestDirectories);

async function killLauncher(dir: string): Promise<void> {
  const launcher = (await lockHolder(clusterLayoutOf(dir).lockFile))!;
  process.kill(launcher.pid, 'SIGKILL');
  expect(await waitForExit([launcher], EXIT_MS_MAX)).toEqual([]);
}

describe('two clusters side by side', () => {
  let dirs: string[];
  let clusters: ClusterHandle[];

  beforeAll(async () => {
    dirs = [await newTestDirectory(), await newTestDirectory()];
    clusters = await Promise.all(
      dirs.map((dir, index) => startCluster({ dir, nodes: 1, nuwaServers: 1, together: true, name: `twin-${index}` })),
    );
  });

  test('share no port and no process', async () => {
    const [one, two] = await Promise.all(dirs.map(recordOf));
    const both = (pick: (record: LauncherRecord) => number[]) => [...pick(one!), ...pick(two!)];
    for (const all of [both(({ ports }) => ports), both(({ processes }) => processes.map(({ pid }) => pid))]) {
      expect(new Set(all).size).toBe(all.length);
    }
    expect(clusters.map(({ info }) => info.name)).toEqual(['twin-0', 'twin-1']);
  });

  test('a killed launcher leaves its cluster working, and `down` takes all of it away and nothing of the other', async () => {
    const [dir, other] = dirs as [string, string];
    const record = await recordOf(dir);
    await killLauncher(dir);
    for (const { pid, startTime } of record.processes) expect(await isSameProcess(pid, startTime)).toBe(true);
    expect(await feitian(['status', '--dir', dir])).toMatchObject({ code: 1, stderr: expect.stringContaining('NotRunning') });

    // What Tubo's containers are: process groups of their own, known by a pid file.
    const container = spawn('sleep', ['600'], { detached: true, stdio: 'ignore' });
    const containerDir = join(clusterLayoutOf(dir).dataOf('tubo', 'node-1'), 'containers', 'c-1');
    await mkdir(containerDir, { recursive: true });
    await writeFile(join(containerDir, 'pid'), JSON.stringify({ pid: container.pid, startTime: await processStartTime(container.pid!) }));

    const containerEnded = once(container, 'exit');
    expect(await feitian(['down', '--dir', dir])).toMatchObject({ code: 0, stderr: '' });
    expect(await containerEnded).toEqual([null, 'SIGKILL']);
    expect(await leftOf(dir, record)).toEqual([]);
    expect((await feitian(['status', '--dir', other])).code).toBe(0);
  });

  test('`up` clears what a killed launcher of another build has left and starts with the data that is there, also while a `down` does so', async () => {
    const dir = dirs[1]!;
    const record = await recordOf(dir);
    const key = await readFile(clusterLayoutOf(dir).adminKey, 'utf8');
    await killLauncher(dir);
    await writeFile(clusterLayoutOf(dir).recordFile, JSON.stringify({ ...record, ready: { ...record.ready, build: 'another' } }));
    const { code, stdout } = await feitian(['up', '--dir', dir, ...SMALL]);
    expect(stdout).toMatch(/clean up leftovers/);
    expect(code).toBe(0);
    for (const { pid, startTime } of record.processes) expect(await isSameProcess(pid, startTime)).toBe(false);
    expect(await readFile(clusterLayoutOf(dir).adminKey, 'utf8')).toBe(key);
    const again = await recordOf(dir);
    await killLauncher(dir);

    // Two at once: what is cleared away is not taken for a cluster that comes up.
    const down = startFeitian(['down', '--dir', dir]);
    await expect.poll(async () => (await lockHolder(clusterLayoutOf(dir).lockFile))?.pid, { interval: 5 }).toBe(down.child.pid);
    expect(await feitian(['up', '--dir', dir, ...SMALL])).toMatchObject({ code: 0, stderr: '' });
    expect((await down.ended).code).toBe(0);
    for (const { pid, startTime } of again.processes) expect(await isSameProcess(pid, startTime)).toBe(false);

    const downAgain = startFeitian(['down', '--dir', dir]);
    await expect.poll(() => existsSync(clusterLayoutOf(dir).clusterFile), { interval: 5 }).toBe(false);
    expect(await feitian(['up', '--dir', dir, ...SMALL])).toMatchObject({ code: 0, stderr: '' });
    expect((await downAgain.ended).code).toBe(0);
    const last = await recordOf(dir);
    await feitian(['down', '--dir', dir]);
    expect(await leftOf(dir, last)).toEqual([]);
  });
});

describe('a start that comes to nothing', () => {
  test.each(['SIGINT', 'SIGKILL'] as const)('is taken back when `up` gets %s in the middle of it', async (signal) => {
    const dir = await newTestDirectory();
    const up = startFeitian(['up', '--dir', dir, ...SMALL]);
    await up.said(/temporal .*127\.0\.0\.1/);
    const record = await recordOf(dir);
    const launcher = (await lockHolder(clusterLayoutOf(dir).lockFile))!;
    up.child.kill(signal);
    const { code, stderr } = await up.ended;
    if (signal === 'SIGINT') expect({ code, stderr }).toEqual({ code: 130, stderr: expect.stringContaining('nothing is left running') });
    // Whoever was killed can't wait for it: the launcher does it alone, or `down` waits for it.
    else await feitian(['down', '--dir', dir]);
    expect(await isSameProcess(launcher.pid, launcher.startTime)).toBe(false);
    expect(await leftOf(dir, record)).toEqual([]);
  });

  test('says that it was taken down, when that is so', async () => {
    const dir = await newTestDirectory();
    const up = startFeitian(['up', '--dir', dir, ...SMALL]);
    await up.said(/temporal .*127\.0\.0\.1/);
    expect((await feitian(['down', '--dir', dir])).code).toBe(0);
    expect(await up.ended).toMatchObject({ code: 1, stderr: expect.stringContaining('the cluster is stopping: requested') });
  });

  test('says which step, why and where the log is, when a database does not answer', async () => {
    const dir = await newTestDirectory();
    const url = 'postgres://somebody:secret@127.0.0.1:1/none';
    const { code, stderr } = await feitian(['up', '--dir', dir, ...SMALL], { FEITIAN_DATABASE_URL: url });
    expect(code).toBe(1);
    expect(stderr).toMatch(
      /step "postgres": the database of FEITIAN_DATABASE_URL \(127\.0\.0\.1:1\/none\) does not answer: .*ECONNREFUSED/,
    );
    expect(stderr).not.toContain('secret');
    expect(await leftOf(dir, { launchId: '', processes: [], ports: [] })).toEqual([]);
  });

  test('shows the end of the log of the process that failed', async () => {
    const dir = await newTestDirectory();
    const fake = await newTestDirectory();
    await writeFile(join(fake, 'temporal'), FAKE_TEMPORAL, { mode: 0o755 });
    const { code, stderr } = await feitian(['up', '--dir', dir, ...SMALL], { PATH: `${fake}:${process.env.PATH}` });
    expect(code).toBe(1);
    expect(stderr).toMatch(/step "temporal": temporal ended with exit code 3/);
    expect(stderr).toContain(clusterLayoutOf(dir).logOf('temporal'));
    expect(stderr).toContain('the disk is on strike');
    expect(await leftOf(dir, { launchId: '', processes: [], ports: [] })).toEqual([]);
  });
});

test('an attached cluster goes down when the process that started it is killed', async () => {
  const dir = await newTestDirectory();
  const program = `
    import { startCluster } from ${JSON.stringify(new URL('../../../infra/cluster/launch.ts', import.meta.url).href)};
    await startCluster({ dir: ${JSON.stringify(dir)}, nodes: 1, nuwaServers: 1, together: true, attached: true });
    process.stdout.write('up');
    setInterval(() => {}, 1000);`;
  const starter = spawn(process.execPath, ['--import', 'tsx', '--input-type=module', '-e', program], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  await once(starter.stdout, 'data');
  const record = await recordOf(dir);
  const launcher = (await lockHolder(clusterLayoutOf(dir).lockFile))!;
  starter.kill('SIGKILL');
  expect(await waitForExit([launcher], 120_000)).toEqual([]);
  expect(await leftOf(dir, record)).toEqual([]);
});

const FAKE_TEMPORAL = `#!/bin/sh
case "$*" in
  --version) echo "temporal version 9.9.9 (Server 9.9.9, UI 9.9.9)";;
  *--help) echo "  --ui-disable-news-fetch";;
  *) echo "the disk is on strike" >&2; exit 3;;
esac
`;

test('a launcher that hangs is named by status and health, and `down` ends it and its cluster', async () => {
  const dir = await newTestDirectory();
  expect(await feitian(['up', ...SMALL, '--dir', dir])).toMatchObject({ code: 0 });
  const record = await recordOf(dir);
  const { pid } = (await lockHolder(clusterLayoutOf(dir).lockFile))!;
  process.kill(pid, 'SIGSTOP');
  const hangs = expect.stringContaining(`the launcher (process ${pid}) hangs`);
  const [status, health] = await Promise.all([feitian(['status', '--dir', dir]), feitian(['health', '--dir', dir])]);
  expect(status).toMatchObject({ code: 1, stderr: hangs, stdout: expect.stringContaining('unsupervised') });
  expect([health.code, health.stdout + health.stderr]).toEqual([1, hangs]);

  // As if it had hung before the cluster was ready.
  await rm(clusterLayoutOf(dir).clusterFile);
  const [early, up] = await Promise.all([feitian(['status', '--dir', dir]), feitian(['up', '--dir', dir])]);
  for (const each of [early, up]) expect(each).toMatchObject({ code: 1, stderr: hangs });
  expect(await feitian(['down', '--dir', dir])).toMatchObject({ code: 0 });
  expect(await leftOf(dir, record)).toEqual([]);
});
