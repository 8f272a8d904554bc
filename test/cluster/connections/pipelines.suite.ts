import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { type NativeConnection, Worker } from '@temporalio/worker';
import fc from 'fast-check';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { connectWorker } from '../../../infra/temporal/connect-worker.ts';
import { lineageClient } from '../../../services/lineage/client.ts';
import { joinSteps } from '../../../services/repair/core/pipeline-steps.ts';
import { failureOf, resultOf, type TestCluster } from '../../helpers/cluster.ts';
import { eventually } from '../../helpers/eventually.ts';
import { type OutsideDatabase, startOutsideDatabase } from '../../helpers/outside-databases.ts';
import { shortJobs } from '../../helpers/short-jobs.ts';
import { COMMAND } from '../../infra/feitian.ts';

export const pipelinesSuite = (cluster: () => TestCluster) =>
  describe('pipelines', () => {
    let source: OutsideDatabase;
    let connection: NativeConnection;
    let worker: Worker;
    let running: Promise<void>;
    beforeAll(async () => {
      source = await startOutsideDatabase('postgres');
      await source.query("create table orders as select id, 0 as v, now() - interval '2 days' as updated_at from generate_series(1, 2) id");
      spawnSync(process.execPath, [COMMAND, 'connection', 'set', 'shop', '--no-check', '--dir', cluster().dir], { input: source.url });
      connection = await connectWorker(cluster().cluster.info.temporal);
      const workflowsPath = fileURLToPath(new URL('../../fixtures/pipelines/incremental.ts', import.meta.url));
      worker = await Worker.create({ connection, taskQueue: 'incremental', workflowsPath });
      running = worker.run();
    });
    afterAll(async () => {
      worker?.shutdown();
      await running;
      await connection?.close();
      await source?.stop();
    });

    const { start, sql } = shortJobs(cluster);
    const startPipeline = (name: string, date: string) => start({}, { name, date, pipeline: { workflow: name, taskQueue: 'incremental' } });
    const handleOf = (id: string) => cluster().temporal.workflow.getHandle(id);

    it('appends and cursors give each row once, also after failed runs and other branches', async () => {
      const days: Record<string, number> = {};
      const dates = ['2026-01-01', '2026-01-01', ...fc.sample(fc.constantFrom('2026-01-01', '2026-01-02'), 1), '2026-01-03'];
      const [failing] = fc.sample(fc.nat(2), 1);
      for (const [value, date] of dates.entries()) {
        await source.query(`update orders set v = ${value}, updated_at = now() where id = 2`);
        const job = await startPipeline('loads', date);
        await eventually(() =>
          handleOf(`loads.${date}`).signal('plan', { shifts: value % 2 === 1, failsMidway: value === failing, value }),
        );
        await (value === failing ? failureOf(job) : resultOf(job));
        days[date] = value;
        expect(await sql('from days order by day')).toEqual(Object.entries(days));
        if (value === failing) continue;
        expect(await sql('select v from orders order by id')).toEqual([[0], [value]]);
        const request = { runId: (await job.describe()).runId, quotaGroup: 'default', withPlans: true };
        expect(joinSteps((await lineageClient(cluster().kuafu, 'local').stepsOfRun(request)).jobs)).toMatchObject({ period: date });
      }
      expect(await sql('select n::int from pages order by n')).toEqual([[1], [2], [3], [4]]);
      expect((await resultOf(handleOf('loads.2026-01-03.read-1'))).tables).toMatchObject([{ rows: 1 }]);
    });

    it('refuses the steps that could lose or repeat rows, and lets a failed append try again', async () => {
      await sql('create table own as select 1 as n');
      const { values } = await resultOf(await startPipeline('mistakes', '2026-01-01'));
      expect(values!.mistakes![0]!.value).toEqual(
        [
          'read-1 has only the new rows',
          'rows-1 has only the new rows',
          'would be replaced by only the new rows',
          'needs a "name"',
          'is not for the exports of a pipeline',
          'only the workflow that the job of a pipeline has started',
          'rowsMin 2',
          'api has only the new rows',
          'only once',
          'an earlier step has read own',
        ].map((text) => expect.stringContaining(text)),
      );
      expect(await sql('select n::int from once union all from own')).toEqual([[1], [1]]);
    });
  });
