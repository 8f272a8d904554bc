/** While hosts are upgraded, a new job does all that it does at other times. */

import { posix } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { UPGRADE_PATH } from '../../../services/hosts/upgrade-contract.ts';
import { changeUpgradeRecord } from '../../../services/hosts/upgrade-record.ts';
import { lineageClient } from '../../../services/lineage/client.ts';
import { ensureNode } from '../../../services/nuwa/client.ts';
import { failureOf, openCluster, type TestCluster } from '../../helpers/cluster.ts';
import { query, shortJobs } from '../../helpers/short-jobs.ts';

let test: TestCluster;
beforeAll(async () => {
  test = await openCluster({ nodes: 1, together: false });
  await ensureNode(test.nuwa, posix.dirname(UPGRADE_PATH));
  await changeUpgradeRecord(test.nuwa, (record) => ({ ...record, running: 'an upgrade' }));
  // An upgrade replaces the worker, so the new one knows of it from its start.
  const { pid } = await test.cluster.kill('worker');
  await test.cluster.awaitRestart('worker', undefined, pid!);
});
afterAll(() => test?.stop());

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
