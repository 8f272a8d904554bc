import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { deleteClusterData } from '../../../infra/cluster/launch.ts';
import { clusterLayoutOf } from '../../../infra/directory/layout.ts';
import { lockHolder } from '../../../services/base/file-lock.ts';
import { EXIT_MS_MAX, waitForExit } from '../../../services/base/process.ts';
import { openCluster, type TestCluster } from '../../helpers/cluster.ts';
import { writeSmallApp } from '../../helpers/small-app.ts';
import { SteadyRequests } from '../../helpers/steady-requests.ts';
import { feitian } from '../../infra/feitian.ts';
import { answersSuite } from './answers.suite.ts';
import { remediesSuite } from './remedies.suite.ts';

describe('what an operator relies on', () => {
  let running: TestCluster;
  let place: string;
  beforeAll(async () => {
    place = await mkdtemp(join(tmpdir(), 'feitian-test-operator-'));
    running = await openCluster({ dir: join(place, '.feitian'), nodes: 3, disks: 2 });
  });
  afterAll(async () => {
    await running?.stop();
    await deleteClusterData(join(place, '.feitian'));
    await rm(place, { recursive: true, force: true });
  });
  const run = (...args: string[]) => feitian(args, { FEITIAN_DIR: running.dir });
  const instances = async () =>
    JSON.parse((await run('dayu', 'ps', '--json')).stdout) as { node: string; pid: number; restarts: number; state: string }[];

  async function killLauncher(): Promise<void> {
    const launcher = (await lockHolder(clusterLayoutOf(running.dir).lockFile))!;
    process.kill(launcher.pid, 'SIGKILL');
    await waitForExit([launcher], EXIT_MS_MAX);
  }

  remediesSuite(() => running);
  answersSuite(() => running);

  test('an app answers without a gap through the death of the launcher and the next `up`', async () => {
    expect(await run('app', 'push', await writeSmallApp(join(place, 'app')), '--health', 'default')).toMatchObject({ code: 0 });
    const { node } = (await instances())[0]!;
    const requests = new SteadyRequests(running.cluster.info.router!.http);
    const before = (await running.cluster.refresh()).processes;
    await killLauncher();
    const dead = before.find((each) => each.node !== undefined && each.node !== node)!;
    process.kill(dead.pid, 'SIGKILL');
    expect(await run('status')).toMatchObject({ code: 1, stderr: expect.stringContaining('feitian up') });

    // Without the options of its start, as `status` advises.
    expect(await run('up')).toMatchObject({ code: 0, stdout: expect.stringContaining('take over') });
    await requests.stop();
    expect([requests.failures, requests.pids.size]).toEqual([[], 1]);
    const after = (await running.cluster.refresh()).processes;
    expect(after).toHaveLength(before.length);
    expect(before.filter(({ pid }) => !after.some((each) => each.pid === pid))).toEqual([dead]);
  });

  test('`up` takes over a process that hangs, and what `status` then advises fixes it', async () => {
    const { pid } = (await running.cluster.refresh()).processes.find(({ role }) => role === 'masters')!;
    process.kill(pid, 'SIGSTOP');
    await killLauncher();
    expect(await run('up')).toMatchObject({ code: 0 });
    await expect.poll(async () => (await run('status')).stdout, { interval: 1_000 }).toContain(`kill -KILL ${pid}`);
    process.kill(pid, 'SIGKILL');
    await running.cluster.awaitRestart('masters', undefined, pid);
    expect(await run('status')).toMatchObject({ code: 0, stderr: '' });
  });

  test('`top` shows nodes and services, and a restart after the death of a node is counted', async () => {
    await run('dayu', 'pack', 'infra/examples/hello-service');
    await run('app', 'remove', 'hello');
    expect(await run('dayu', 'deploy', 'hello', '1.0.0', '--nodes', 'node-1', '--bake', '0', '--wait')).toMatchObject({ code: 0 });
    await running.cluster.holdNode('node-1');
    await running.cluster.releaseNode('node-1');
    await expect.poll(instances).toMatchObject([{ restarts: 1, state: 'healthy' }]);
    expect((await run('top')).stdout).toMatch(/node-3 .*no job has or wants containers.*hello web +1 of 1 +[\d.]+ +1\n/s);
  });

  test('`status` names a service that a node has lost with its disk, and its advice starts it', async () => {
    await running.cluster.holdNode('node-1');
    await rm(join(clusterLayoutOf(running.dir).dataOf('tubo', 'node-1'), 'services'), { recursive: true });
    await running.cluster.releaseNode('node-1');
    const [, advice] = /hello does not run on node-1; to start it: feitian (.*)/.exec((await run('status')).stdout)!;
    expect((await run('health', '--all')).stdout).toContain('hello does not run on node-1');
    expect(await run(...advice!.split(' '))).toMatchObject({ code: 0 });
    expect(await instances()).toMatchObject([{ node: 'node-1', state: 'healthy' }]);
    expect(JSON.parse((await run('status', '--json')).stdout).missing).toEqual([]);
  });
});
