/**
 * A day's work of a team, in ten minutes, on a local cluster with the real Prometheus and Alertmanager. Every alert rule is loaded. Only a lost node and a process
 * that hangs may leave a record, and both records must end.
 */
import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { attachCluster } from '../../infra/cluster/launch.ts';
import { clusterLayoutOf } from '../../infra/directory/layout.ts';
import { lockHolder } from '../../services/base/file-lock.ts';
import type { Anomaly } from '../../services/shennong/contract.ts';
import { anotherVersion } from '../helpers/another-version.ts';
import { rulesOf } from '../helpers/prometheus.ts';
import { writeSmallApp } from '../helpers/small-app.ts';
import { SteadyRequests } from '../helpers/steady-requests.ts';
import { feitian } from '../infra/feitian.ts';
import { until } from '../services/rds/hosts.ts';
import { ask } from '../services/router/ask.ts';

export async function run({ minutes, say }: { minutes: number; say: (line: string) => void }): Promise<void> {
  const place = await mkdtemp(join(tmpdir(), 'feitian-day-'));
  const [dir, restored, backups] = ['cluster', 'restored', 'backups'].map((name) => join(place, name)) as [string, string, string];
  const startedMs = performance.now();
  const step = (what: string): void => say(`${((performance.now() - startedMs) / 1_000).toFixed(0).padStart(4)} s  ${what}`);
  const inDir = async (where: string, args: string[], wanted = 0): Promise<string> => {
    const { code, stdout, stderr } = await feitian(args, { FEITIAN_DIR: where });
    assert.equal(code, wanted, `feitian ${args.join(' ')}: ${stderr}`);
    return wanted === 0 && args[0] !== 'up' ? stdout : stderr;
  };
  const must = (...args: string[]): Promise<string> => inDir(dir, args);
  const events = async (): Promise<Anomaly[]> => JSON.parse(await must('events', '--json')).events;
  const untilAlert = (name: string, state: string) =>
    until(
      `${name} ${state}`,
      async () => (await delay(2_000).then(events)).some((each) => each.alert === name && each.state === state),
      180_000,
    );
  const next = await anotherVersion('0.2.1');
  try {
    await must('up', '--nodes', '3', '--racks', '3');
    const cluster = await attachCluster(dir);
    const { prometheus, alertmanager, router } = cluster.info;
    assert(prometheus && alertmanager, 'this needs Prometheus and Alertmanager on PATH');

    step('an app, a job, and a database');
    const app = await writeSmallApp(join(place, 'app'));
    await must('app', 'push', app);
    await must('app', 'scale', 'hello', '2');
    const requests = new SteadyRequests(router!.http, { repeats: true });
    await must('fs', 'put', 'README.md', 'docs', '/books');
    await must('job', 'submit', 'infra/examples/wordcount-awk.json', '--wait');
    await must('sql', '-e', 'select 1');
    await must('oss', 'mb', 'photos');
    await must('ots', 'create', 'carts', '--key', 'id');
    await must('ots', 'put', 'carts', '{"id": "ann"}');
    await must('rds', 'create', 'shop');
    const lost = JSON.parse(await must('rds', 'status', 'shop', '--json')).primary === 'node-3' ? 'node-1' : 'node-3';

    step('five deployments in a row, a restart, and a drain');
    for (let count = 1; count <= 5; count++) await must('app', 'env', 'hello', `COUNT=${count}`);
    await must('dayu', 'restart', 'hello', '--wait');
    await must('fuxi', 'drain', 'node-2');
    await must('fuxi', 'undrain', 'node-2');

    step('the launcher dies');
    process.kill((await lockHolder(clusterLayoutOf(dir).lockFile))!.pid, 'SIGKILL');
    await until('its end', async () => (await lockHolder(clusterLayoutOf(dir).lockFile)) === undefined);
    await must('up');
    assert.deepEqual(requests.failures, []);

    step('a version that answers 500');
    await inDir(dir, ['app', 'push', await writeSmallApp(app, { status: '500' })], 1);

    step('a node is lost, and comes back while Alertmanager restarts');
    await cluster.holdNode(lost);
    await untilAlert('NodeDown', 'firing');
    const { pid } = (await cluster.refresh()).processes.find(({ role }) => role === 'alertmanager')!;
    process.kill(pid, 'SIGSTOP');
    await cluster.releaseNode(lost);
    await until('the end in Prometheus', async () =>
      (await rulesOf(prometheus)).every(({ name, state }) => name !== 'NodeDown' || state === 'inactive'),
    );
    await cluster.kill('alertmanager');
    await untilAlert('NodeDown', 'resolved');

    step('a master hangs');
    process.kill((await cluster.refresh()).processes.find(({ role }) => role === 'dayu-master')!.pid, 'SIGSTOP');
    await untilAlert('ProcessHangs', 'resolved');
    assert.match(await must('events'), /remedy-ProcessHangs\S+ +done +kill dayu-master/);

    step('a backup, and an upgrade');
    await must('backup', backups);
    const upgraded = await next.feitian('upgrade', '--dir', dir);
    assert.equal(upgraded.code, 0, upgraded.stderr);

    step('a restore beside it');
    await inDir(restored, ['restore', backups]);
    const [, advice] =
      /to start it: feitian (.*)/.exec(await inDir(restored, ['up', '--together', '--no-monitoring'])) ?? assert.fail('no advice');
    await inDir(restored, advice!.split(' '));
    assert.equal((await ask((await attachCluster(restored)).info.router!.http)).status, 200);
    assert.match(await inDir(restored, ['ots', 'get', 'carts', 'ann']), /^\{"id":"ann"\}$/m);
    await inDir(restored, ['down', '--delete-data']);

    step('the rest of the day');
    await delay(Math.max(0, startedMs + minutes * 60_000 - performance.now()));
    await requests.stop();
    const fired = (await events()).map(({ alert, state }) => `${alert} ${state}`).sort();
    assert.deepEqual(fired, ['NodeDown resolved', 'ProcessHangs resolved']);
    // Some rules wait longer than this day lasts.
    assert.deepEqual(
      (await rulesOf(prometheus)).filter(({ state, health }) => state !== 'inactive' || health !== 'ok').map(({ name }) => name),
      [],
    );
    assert.equal((await must('health')).trim(), 'all is well');
    step(`the records: ${fired.join(', ')}`);
  } finally {
    for (const each of [restored, dir]) await feitian(['down', '--delete-data', '--dir', each]);
    await Promise.all([next.remove(), rm(place, { recursive: true, force: true })]);
  }
}
