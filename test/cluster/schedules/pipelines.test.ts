import { fileURLToPath } from 'node:url';
import { type NativeConnection, Worker } from '@temporalio/worker';
import fc from 'fast-check';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { withClusterConnection } from '../../../infra/connect/cluster.ts';
import { dayuMasterOf } from '../../../infra/connect/dayu.ts';
import { deleteDeployments } from '../../../infra/pipelines/delete-deployments.ts';
import { readVersions } from '../../../infra/pipelines/versions.ts';
import { connectWorker } from '../../../infra/temporal/connect-worker.ts';
import { findSchedule } from '../../../infra/temporal/job-schedules.ts';
import { cleanStepTables } from '../../../infra/worker/background/clean-step-tables.ts';
import { silentLogger } from '../../../services/base/log.ts';
import { lineageClient } from '../../../services/lineage/client.ts';
import { failureOf, openCluster, resultOf, type TestCluster } from '../../helpers/cluster.ts';
import { eventually } from '../../helpers/eventually.ts';
import { pipelineExample, pipelines } from '../../helpers/pipelines.ts';
import { lacks } from '../../helpers/requirements.ts';
import { shortJobs } from '../../helpers/short-jobs.ts';
import { feitian, startFeitian } from '../../infra/feitian.ts';

let opened: TestCluster;
beforeAll(async () => {
  opened = await openCluster({ nodes: 1, cpuPerNode: 3, memoryMiBPerNode: 4096 });
});
afterAll(() => opened?.stop());

/** A daily schedule that starts no run during the tests. */
const SCHEDULE = { cron: `0 ${(new Date().getUTCHours() + 12) % 24} * * *` };

const cluster = (): TestCluster => opened;
const { write, attempt, succeed, awaitNote, deployGated, startGated, killGatedWorker } = pipelines(cluster);
const { sql, exists } = shortJobs(cluster);
const handleOf = (id: string) => cluster().temporal.workflow.getHandle(id);

describe("pipelines in a team's own worker", () => {
  let connection: NativeConnection;
  let worker: Worker;
  let running: Promise<void>;
  beforeAll(async () => {
    connection = await connectWorker(cluster().cluster.info.temporal);
    const workflowsPath = fileURLToPath(new URL('../../fixtures/pipelines/workflows.ts', import.meta.url));
    worker = await Worker.create({ connection, taskQueue: 'team', workflowsPath });
    running = worker.run();
  });
  afterAll(async () => {
    worker.shutdown();
    await running;
    await connection.close();
  });
  const execute = (type: string, ...args: unknown[]): Promise<unknown> =>
    cluster().temporal.workflow.execute(type, { taskQueue: 'team', workflowId: `_team's/${type}*`, args });
  const held = {
    name: 'held',
    date: '2026-01-31T02:15',
    schedule: { cron: '* * * * *' },
    pipeline: { workflow: 'held', taskQueue: 'team' },
  };

  it('random graphs give what a model gives, although each run finds the tables of the one before', async () => {
    const node = fc.record({ reads: fc.tuple(fc.nat(), fc.nat()), add: fc.integer({ min: -9, max: 9 }), isAwaited: fc.boolean() });
    const drawn = fc.sample(node, 5);
    for (const [at, changed] of fc.sample(fc.tuple(fc.nat(4), node), 3)) {
      drawn[at] = changed;
      const nodes = drawn.map((each, i) => ({ ...each, reads: each.reads.map((read) => read % (i + 1)) }));
      const expected = [1];
      for (const { reads, add } of nodes) expected.push(expected[reads[0]!]! + expected[reads[1]!]! + add);
      expect(await execute('graph', nodes)).toEqual(expected);
    }
  });

  it('steps that do not fit one job go on in the next', async () => {
    expect(await execute('wide', 51)).toEqual(Array.from({ length: 51 }, (_, i) => i + 1));
  });

  it('tables keep their types and values from job to job', async () => {
    const t = "it's {date} {{x}} $item \\ --";
    expect(await execute('tables', t)).toEqual([[{ h: 'HUGEINT', i: '00:00:00.000001', t }], 0, [{ n: 0 }, { n: 2 }, { n: 4 }], 2, 4]);
  });

  it('failures can be caught, and a failed job publishes nothing', async () => {
    const messages = [/^CheckFailed: job /, /needs one row/, /gives no table/, /"day" must be text/, /must be a step/];
    expect(await execute('mistakes')).toEqual(messages.map((each) => expect.stringMatching(each)));
    expect(await exists('/pipeline-never')).toBe(false);
  });

  it('runs for one date take turns, and their tables expire only afterwards', async () => {
    const { pangu, temporal, submit } = cluster();
    const expire = () => cleanStepTables({ pangu, client: temporal, log: silentLogger }, Number.POSITIVE_INFINITY);
    await pangu.writeFile('/held.json', '{"n": 1}');
    const first = await submit(held);
    await awaitNote(first.workflowId, 'ran sql-1');
    await pangu.writeFile('/held.json', '{"n": 2}');
    const second = await submit(held);
    await awaitNote(second.workflowId, 'waits for another run');
    await expect(first.executeUpdate('pause')).rejects.toThrow();
    await expire();
    for (const [i, run] of [first, second].entries()) {
      await awaitNote(run.workflowId, 'ran sql-1');
      await handleOf('held.2026-01-31T02:15').signal('release');
      expect((await resultOf(run)).values).toEqual({ held: [{ value: i + 1 }] });
    }
    await expire();
    expect((await pangu.usage('/.pipelines')).files).toBe(0);
  });

  it('an output is stale when the source of a value has changed, but not because the run itself has replaced that', async () => {
    const { pangu, kuafu } = cluster();
    const freshnessOf = async (location: string) => (await lineageClient(kuafu, 'local').describe({ location })).records[0]!.freshness;
    await Promise.all([pangu.writeFile('/rate.json', '{"rate": 2}'), sql('create table counter as select 1 as n')]);
    await Promise.all([execute('converted'), execute('counts')]);
    expect([await freshnessOf('/converted'), await freshnessOf('counter')]).toEqual(['fresh', 'unknown']);
    await pangu.writeFile('/rate.json', '{"rate": 3}');
    expect(await freshnessOf('/converted')).toBe('stale');
  });

  it('a workflow that was reset refuses to read the tables of its earlier steps', async () => {
    await execute(
      'graph',
      [0, 1].map((read) => ({ reads: [read, read], add: 0, isAwaited: true })),
    );
    const handle = handleOf("_team's/graph*");
    const lastJob = (await handle.fetchHistory())
      .events!.flatMap((event) => event.startChildWorkflowExecutionInitiatedEventAttributes ?? [])
      .at(-1)!;
    await cluster().temporal.workflowService.resetWorkflowExecution({
      namespace: cluster().cluster.info.temporal.namespace,
      workflowExecution: { workflowId: handle.workflowId },
      workflowTaskFinishEventId: lastJob.workflowTaskCompletedEventId!,
      requestId: 'reset',
    });
    expect((await failureOf(handle)).message).toContain('this workflow was reset');
  });

  it("the job's timeout ends the workflow", async () => {
    await cluster().pangu.writeFile('/held.json', '{"n": 3}');
    expect((await failureOf(await cluster().submit({ ...held, timeout: '1s' }))).type).toBe('TimedOut');
    expect((await handleOf('held.2026-01-31T02:15').describe()).status.name).toBe('CANCELLED');
  });
});

describe('pipelines from the command line', () => {
  it.skipIf(lacks('python3'))("the manual's example runs, and a second run skips its steps", async () => {
    await cluster().pangu.writeFile('/orders/2026-01-31/a.csv', 'city,amount\nUlm,950\nUlm,5\nBern,7\n', { parents: true });
    await write('score.py', await pipelineExample('python'));
    const file = await write('daily.ts', `${await pipelineExample('ts')}// other.py`);
    for (const verb of ['ran', 'skipped']) {
      await write('other.py', `# ${verb}`);
      const { progress } = await succeed('pipeline', 'run', file, '--date', '2026-01-31');
      const steps = progress.notes.slice(-3).map((note: string) => note.split(' (')[0]);
      expect(steps).toEqual([`${verb} score-1`, `${verb} sql-1`, `${verb} sql-2, publish-1`]);
      expect((await sql('select city, total from city_totals order by city')).join(' ')).toBe('Bern,7 Ulm,955');
    }
  });

  it('a bug in the workflow fails the run with its line', async () => {
    const file = await write('bug.ts', 'export async function bug(run) {\n  return run.no.such;\n}');
    expect(await attempt('pipeline', 'run', file)).toMatchObject({ code: 1, stderr: expect.stringMatching(/TypeError.*\(bug\.ts:2\)/) });
  });

  it('child workflows, continued runs and steps that nobody awaits belong to the run', async () => {
    await write('day.ts', 'export const day = () => ({ day: process.env.FEITIAN_DATE });');
    const code = `import { continueAsNew, executeChild } from '@temporalio/workflow';
      import { sql, typescript } from 'feitian/pipeline';
      export const child = () => typescript('day.ts#day').value();
      export async function loops(run, round = 1) {
        const day = await sql\`select \${await executeChild(child)} as day, \${round} as round\`;
        day.publish({ path: '/rounds/' + round, format: 'csv' });
        if (round === 1) await continueAsNew(run, 2);
      }`;
    const { id } = await succeed('pipeline', 'run', `${await write('loops.ts', code)}#loops`, '--date', '2026-01-05');
    expect(String(await cluster().pangu.readFile('/rounds/2/part-00000.csv'))).toBe('day,round\n2026-01-05,2\n');
    expect((await succeed('lineage', '/rounds')).records).toMatchObject(Array(2).fill({ job: 'loops', freshness: 'fresh' }));
    await succeed('job', 'undo', id);
    expect(await cluster().pangu.glob('/rounds/**')).toEqual([]);
  });

  it('Ctrl-C cancels a run on this computer', async () => {
    const code = "import { sleep } from '@temporalio/workflow'; export const naps = () => sleep('1h');";
    const { child, said, ended } = startFeitian(['pipeline', 'run', await write('naps.ts', code), '--dir', cluster().dir]);
    await said(/its workflow is/);
    child.kill('SIGINT');
    const { code: exitCode, stdout } = await ended;
    expect([exitCode, (await handleOf(stdout.split('\n')[0]!).describe()).status.name]).toEqual([130, 'CANCELLED']);
  });

  it('a run that waits for an approval survives a new deploy and a killed worker, and then its version stops', async () => {
    const first = await deployGated(1);
    const approveOld = await startGated('2026-01-01');
    const second = await deployGated(2, { schedule: SCHEDULE });
    const approveNew = await startGated('2026-01-02');
    expect(await succeed('pipeline', 'list')).toMatchObject([{ name: 'gated', current: second, draining: [first] }]);
    expect((await findSchedule(cluster().temporal, 'gated'))!.document.pipeline).toMatchObject({ version: second });
    expect((await attempt('pipeline', 'remove', 'gated')).stderr).toContain('has not ended');

    await killGatedWorker();
    expect(await approveOld()).toEqual([{ day: '2026-01-01', code: 1, program: 1 }]);
    expect(await approveNew()).toEqual([{ day: '2026-01-02', code: 2, program: 2 }]);
    await eventually(async () =>
      expect((await feitian(['dayu', 'logs', 'pipeline-gated', '--dir', cluster().dir])).stdout).toContain('pipeline.version-drained'),
    );

    const client = cluster().temporal;
    const currentAfterCleanup = async (): Promise<string | undefined> => {
      await withClusterConnection(cluster().dir, (own) => deleteDeployments({ client, dayuMaster: dayuMasterOf(own), log: silentLogger }));
      return (await readVersions(client, 'gated')).current;
    };
    expect(await currentAfterCleanup()).toBe(second);
    await eventually(() => succeed('pipeline', 'remove', 'gated'));
    await eventually(async () => expect(await currentAfterCleanup()).toBeUndefined());
    expect([await succeed('pipeline', 'list'), await findSchedule(cluster().temporal, 'gated')]).toEqual([[], undefined]);
  });
});
