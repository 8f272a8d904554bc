import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { clusterLayoutOf } from '../../../infra/directory/layout.ts';
import { keyDirectory } from '../../../services/zhongkui/client.ts';
import { progressOf, resultOf, type TestCluster } from '../../helpers/cluster.ts';
import { eventually } from '../../helpers/eventually.ts';
import { startFeitian } from '../../infra/feitian.ts';

const INSTANCES = 200;
/** On eight processors they take about a minute. */
const INSTANCE_SECONDS = 2.2;
const KILL_INTERVAL_MS = 5_000;
/** After so many kills, another one stands by. */
const KILLS_ALONE = 3;

let cluster: TestCluster;
let second: ReturnType<typeof startFeitian> | undefined;

/** Another FuxiMaster beside the one of the cluster. Resolves when it stands by or leads. */
async function startSecond(): Promise<void> {
  const { dir, cluster: local } = cluster;
  const keys = keyDirectory(clusterLayoutOf(dir).keys);
  const { name, nuwa, temporal } = local.info;
  const addresses = ['--listen', 'tcp://127.0.0.1:0', '--nuwa', nuwa.kuafu.join(',')];
  const identity = ['--identity', keys.fileOf('service/fuxi-master'), '--trust', keys.trustFile];
  second = startFeitian(['run', 'fuxi-master', '--cluster', name, '--data', join(dir, 'second'), ...addresses, ...identity], {
    TEMPORAL_ADDRESS: temporal.address,
    TEMPORAL_NAMESPACE: temporal.namespace,
  });
  await second.said(/fuxi-master\.(standby|started)/);
}

/** Waits until one leads that was not killed. @returns the pid that it had */
async function killLeader(killed: readonly number[]): Promise<number> {
  const leader = await eventually(async () => {
    const { value } = await cluster.nuwa.get('/fuxi/epoch');
    const { pid } = JSON.parse(Buffer.from(value).toString()) as { pid: number };
    expect(killed).not.toContain(pid);
    return pid;
  });
  process.kill(leader, 'SIGKILL');
  return leader;
}

export const fuxiMasterKillsSuite = (shared: () => TestCluster) =>
  describe('the leading FuxiMaster is killed every few seconds', () => {
    beforeAll(() => {
      cluster = shared();
    });
    afterAll(async () => {
      // Cleanly, so that the one of the cluster leads at once.
      second?.child.kill('SIGTERM');
      await second?.ended;
    });

    test('no instance starts twice, whether another one stands by or not', async () => {
      const started = join(cluster.dir, 'started');
      const command = ['sh', '-c', `echo $FEITIAN_INSTANCE >> ${started}; sleep ${INSTANCE_SECONDS}`];
      const job = await cluster.submit({
        name: 'steady',
        tasks: { work: { run: { command }, instances: INSTANCES, backup: { enabled: false } } },
      });
      await expect.poll(async () => (await progressOf(job)).tasks.work?.running ?? 0, { interval: 50 }).toBeGreaterThan(0);
      const killed: number[] = [];
      const ended = resultOf(job);
      while ((await Promise.race([ended, delay(KILL_INTERVAL_MS, 'runs')])) === 'runs') {
        killed.push(await killLeader(killed));
        // The launcher of the cluster starts its own one again.
        if (killed.length === KILLS_ALONE || killed.at(-1) === second?.child.pid) await startSecond();
      }
      const { tasks } = await ended;
      expect(tasks.work).toMatchObject({ done: INSTANCES, failedAttempts: 0, rerun: 0 });
      const instances = (await readFile(started, 'utf8')).trim().split('\n').map(Number);
      expect(instances.sort((a, b) => a - b)).toEqual(Array.from({ length: INSTANCES }, (_, i) => i));
      expect(new Set(killed).size).toBeGreaterThan(5);
    });
  });
