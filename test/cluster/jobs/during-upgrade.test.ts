/** While hosts are upgraded, a new job does all that it does at other times, or waits. The jobs that the last release has begun end rightly. */

import { posix } from 'node:path';
import type { WorkflowHandle } from '@temporalio/client';
import { NativeConnection, Worker } from '@temporalio/worker';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { LAST_RELEASE, VERSION_MARKER } from '../../../infra/last-release/release.ts';
import { registeredProcesses } from '../../../infra/roles/registered-processes.ts';
import { workflowBundle } from '../../../infra/temporal/workflow-bundle.ts';
import { silentLogger } from '../../../services/base/log.ts';
import { FEITIAN_QUEUE } from '../../../services/fuxi/contract.ts';
import { UPGRADE_PATH } from '../../../services/hosts/upgrade-contract.ts';
import { changeUpgradeRecord } from '../../../services/hosts/upgrade-record.ts';
import { lineageClient } from '../../../services/lineage/client.ts';
import { ensureNode } from '../../../services/nuwa/client.ts';
import { METRICS_SERVICE } from '../../../services/shennong/contract.ts';
import { failureOf, openCluster, progressOf, resultOf, type TestCluster } from '../../helpers/cluster.ts';
import { query, sh, shortJobs } from '../../helpers/short-jobs.ts';

let test: TestCluster;
beforeAll(async () => {
  test = await openCluster({ nodes: 1, together: false });
  await ensureNode(test.nuwa, posix.dirname(UPGRADE_PATH));
  await changeUpgradeRecord(test.nuwa, (record) => ({ ...record, running: 'an upgrade' }));
  // An upgrade replaces the worker, so the new one knows of it from its start.
  await restartWorker();
});
afterAll(() => test?.stop());

async function restartWorker(): Promise<void> {
  const { pid } = await test.cluster.kill('worker');
  await test.cluster.awaitRestart('worker', undefined, pid!);
}

const { start, run, fail, sql } = shortJobs(() => test);
const merge = (table: string, ids: string) => ({ rows: query(`select unnest([${ids}]) as id`, { output: { table, key: ['id'] } }) });
const idsOf = async (table: string): Promise<unknown[]> => (await sql(`from ${table} order by id`)).flat();

it('a rebuild removes the rows that the job no longer gives', async () => {
  await run(merge('rebuilt', '1, 2'));
  await run(merge('rebuilt', '1'), { rebuild: ['rows'] });
  expect(await idsOf('rebuilt')).toEqual([1]);
});

it('the rows from before a change are reported until they are accepted', async () => {
  const freshness = async () => (await lineageClient(test.kuafu, 'local').tableStates({ tables: ['accepted'] })).records[0]!.freshness;
  await run(merge('accepted', '1, 2'));
  await run(merge('accepted', '1'));
  expect(await freshness()).toBe('unknown');
  await run(merge('accepted', '1'), { acceptRows: ['rows'] });
  expect(await freshness()).toBe('fresh');
  expect(await idsOf('accepted')).toEqual([1, 2]);
});

it('a second retry of a failed run is refused', async () => {
  const tasks = { copy: query('from late', { output: { table: 'appended', append: true } }) };
  const failed = await start(tasks);
  await failureOf(failed);
  await sql('create table late as select 1 as id');
  const retry = { retryOf: (await failed.describe()).runId };
  await run(tasks, retry);
  expect(await fail(tasks, retry)).toMatchObject({ type: 'AlreadyRetried' });
  expect(await idsOf('appended')).toEqual([1]);
});

it('a new job waits while a master of the last release runs, and says so', async () => {
  const attributes = { role: 'pangu-master', version: LAST_RELEASE.version };
  const older = await test.nuwa.register(METRICS_SERVICE, 'older', { address: 'http://127.0.0.1:1', attributes });
  await restartWorker();
  const job = await start(merge('waited', '1'));
  await expect.poll(async () => (await progressOf(job)).notes).toEqual([expect.stringContaining('waits until the upgrade')]);
  await older.unregister();
  await resultOf(job);
  expect(await idsOf('waited')).toEqual([1]);
});

/** A worker without activities takes the first workflow task of each job. Then the cluster's worker goes on. */
async function beginWithLastRelease(declined: string[], documents: object[]): Promise<WorkflowHandle[]> {
  const { address, namespace } = test.cluster.info.temporal;
  const connection = await NativeConnection.connect({ address });
  const worker = await Worker.create({
    ...{ connection, namespace, taskQueue: FEITIAN_QUEUE, workflowBundle: await workflowBundle(silentLogger) },
    activities: { default: () => Promise.reject(new Error('another worker must run it')) },
    enableNonLocalActivities: false,
    patchActivationCallback: ({ patchId }) => ![VERSION_MARKER, ...declined].includes(patchId),
  });
  const { pid } = (await registeredProcesses(test.nuwa)).find(({ roles }) => roles.includes('worker'))!;
  process.kill(pid!, 'SIGSTOP');
  const jobs = await Promise.all(documents.map((tasks) => start(tasks)));
  const hasBegun = async (job: WorkflowHandle): Promise<boolean> => (await job.describe()).raw.pendingActivities!.length > 0;
  await worker.runUntil(expect.poll(() => Promise.all(jobs.map(hasBegun)), { timeout: 90_000 }).not.toContain(false));
  await connection.close();
  await restartWorker();
  return jobs;
}

it.each([
  ['before an upgrade', 'usual', [], ['one-plan']],
  ['during an upgrade', 'earlier', ['one-plan'], ['job-version-7', 'quick-steps']],
])('the jobs that the last release has begun %s end rightly', { timeout: 300_000 }, async (_, name, declined, markers) => {
  await run(merge(`${name}_merged`, '1, 2'));
  const jobs = await beginWithLastRelease(declined, [
    merge(`${name}_merged`, '2, 3'),
    { first: query('select 4 as id'), second: query('select id + 1 as id from first', { output: { table: `${name}_replaced` } }) },
    { many: { run: sh('echo line'), instances: 201, output: `/${name}` } },
  ]);
  const results = await Promise.all(jobs.map(resultOf));
  expect([await idsOf(`${name}_merged`), await idsOf(`${name}_replaced`)]).toEqual([[1, 2, 3], [5]]);
  expect(results[2]!.outputs).toMatchObject([{ files: 201, records: 201 }]);
  const recorded = await Promise.all(jobs.map(async (job) => (await job.describe()).searchAttributes.TemporalChangeVersion));
  expect(recorded.flat()).toEqual(expect.arrayContaining(markers));
  expect(recorded.flat()).not.toContain(VERSION_MARKER);
});
