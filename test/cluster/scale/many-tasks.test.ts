import { afterAll, beforeAll, expect, it } from 'vitest';
import { storedOverview } from '../../../infra/temporal/stored-overview.ts';
import { modelName, modelsJob, ordersCsv } from '../../bench/models/project.ts';
import { openCluster, resultOf, type TestCluster } from '../../helpers/cluster.ts';
import { shortJobs } from '../../helpers/short-jobs.ts';

const MODELS = 1_000;

let test: TestCluster;
beforeAll(async () => {
  test = await openCluster({ nodes: 1, cpuPerNode: 2 });
});
afterAll(() => test?.stop());

it('1,000 models with checks run, and are then skipped, in histories below 10,000 events', { timeout: 1_800_000 }, async () => {
  const { put, sql } = shortJobs(() => test);
  await put('/orders.csv', ordersCsv(0));
  for (const expected of [0, 2 * MODELS]) {
    const job = await test.submit(modelsJob(MODELS, '/orders.csv'));
    const { tasks } = await resultOf(job);
    const { historyLength, runId } = await job.describe();
    expect((await storedOverview(job, runId))!.progress.phase).toBe('done');
    expect(Object.values(tasks).filter(({ skipped }) => skipped)).toHaveLength(expected);
    expect(historyLength).toBeLessThan(10_000);
  }
  expect(await sql(`select count(*)::int from ${modelName(MODELS, MODELS - 1)}`)).toEqual([[500]]);
});
