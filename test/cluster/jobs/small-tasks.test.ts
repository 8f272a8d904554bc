/** Jobs of many small queries. One DuckDB that runs them in order gives the right tables. */

import { DuckDBInstance } from '@duckdb/node-api';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { traceJob } from '../../../infra/operations/job-trace.ts';
import { storedOverview } from '../../../infra/temporal/stored-overview.ts';
import { FUXI_MASTER_SERVICE } from '../../../services/fuxi/contract.ts';
import { fuxiMasterService } from '../../../services/fuxi/master-contract.ts';
import { TABLES_DIRECTORY } from '../../../services/odps/store/store-files.ts';
import { entriesOf } from '../../../services/pangu/client.ts';
import { failureOf, openCluster, resultOf, type TestCluster } from '../../helpers/cluster.ts';
import { stepsOf } from '../../helpers/history-steps.ts';
import { replayErrors } from '../../helpers/replay.ts';
import { seededRandom } from '../../helpers/seeded-random.ts';
import { RUN_SEED } from '../../helpers/seeds.ts';
import { query, sh, shortJobs } from '../../helpers/short-jobs.ts';

let test: TestCluster;
beforeAll(async () => {
  test = await openCluster({ nodes: 3 });
});
afterAll(() => test?.stop());

const { start, run, fail, sql } = shortJobs(() => test);
const random = seededRandom(RUN_SEED);
const MODELS = 12;

function randomQuery(model: number): string {
  const [a, b, n] = [`m${random.int(model || 1)}`, `m${random.int(model || 1)}`, 2 + random.int(50)];
  if (model < 2) return `select range as id, range * ${n} as v from range(${n + 20})`;
  return [
    `select id, a.v + b.v as v from ${a} a join ${b} b using (id)`,
    `select id, v, 'é' || v as text, nullif(v % 2, 0) / 4 as share from ${a} where id < ${n}`,
    `select id % ${n} as id, sum(v) as v from ${a} group by 1`,
    `select id, ${n} as v, [id] as list from ${a}`,
  ][random.int(4)]!;
}

const tasksOf = (queries: string[]) =>
  Object.fromEntries(
    queries.map((text, i) => [
      `m${i}`,
      query(text, { checks: { unique: ['id'], notNull: ['v'], sql: `from m${i} where v < 0` }, output: { table: `m${i}` } }),
    ]),
  );

async function expectTablesOf(queries: string[]): Promise<void> {
  const all = `${queries.map((_, i) => `select ${i} as model, t::varchar from m${i} t`).join(' union all ')} order by all`;
  const direct = await (await DuckDBInstance.create()).connect();
  for (const [i, text] of queries.entries()) await direct.run(`create table m${i} as ${text}`);
  expect(await sql(all)).toEqual((await direct.runAndReadAll(all)).getRows());
}

it('random models give the tables of a direct run after edits, changes to their tables, and kills', { timeout: 600_000 }, async () => {
  const queries = Array.from({ length: MODELS }, (_, i) => randomQuery(i));
  const first = await start(tasksOf(queries));
  await resultOf(first);
  await expectTablesOf(queries);
  // A busy host may run a few checks as tasks, or replace a container.
  const attempts = await traceJob(test.temporal, first.workflowId, (await first.describe()).runId);
  expect(attempts.length).toBeLessThan(1.5 * MODELS);
  expect(new Set(attempts.map(({ container }) => container)).size).toBeLessThan(MODELS - 2);
  expect(Object.values((await run(tasksOf(queries))).tasks).map(({ skipped }) => skipped)).toEqual(Array(2 * MODELS).fill(1));

  const { cluster } = test;
  const faults = {
    'drop table': async () => cluster.awaitRestart('masters', undefined, (await cluster.kill('masters')).pid!),
    'delete from': () => cluster.holdNode('node-1').then(() => cluster.releaseNode('node-1')),
  };
  const jobs = [first];
  for (const [statement, fault] of Object.entries(faults)) {
    for (const model of [random.int(2), random.int(MODELS)]) queries[model] = randomQuery(model);
    await sql(`${statement} m${random.int(MODELS)}`);
    const job = await start(tasksOf(queries));
    await expect
      .poll(async () => (await job.describe()).historyLength, { interval: 10, timeout: 120_000 })
      .toBeGreaterThan(8 + random.int(10));
    await fault();
    await resultOf(job);
    await expectTablesOf(queries);
    jobs.push(job);
  }
  const histories = await Promise.all(jobs.map(async (job) => ({ workflowId: job.workflowId, history: await job.fetchHistory() })));
  expect(await replayErrors(...histories)).toEqual([null, null, null]);
});

it.each([
  [{ unique: ['n'] }, 'unique n: keys that occur more than once: 1'],
  [{ sql: "from rows where to_char(day, 'YYYY') = '2026'" }, 'rows that the query returns: 2'],
  [{ sql: 'from rows semi join other using (n)' }, 'rows that the query returns: 2'],
  [{ sql: "from glob('*.txt')" }, 'rows that the query returns: 1'],
])('the check %j fails although its query is small', async (checks, message) => {
  const rows = query("select 1 as n, date '2026-01-01' as day from range(2)", { checks, output: { table: 'unchecked' } });
  expect((await fail({ rows, other: query('select 1 as n') }, { files: { 'a.txt': '' } })).message).toContain(message);
  await expect(sql('from unchecked')).rejects.toThrow(/unchecked/);
});

it('a query sees nothing that the one before it has left in their container', async () => {
  await sql('create schema eu');
  await sql('create table eu.sales as select 1::bigint as n');
  const { values } = await run({
    a: query('from eu.sales'),
    b: query('pivot a on n using count(*)'),
    c: query('select list(view_name) as views from duckdb_views(), b where not internal', { result: true }),
  });
  expect(values!.c).toEqual([{ views: ['b'] }]);
});

it("a job starts again if a skipped query's file vanishes from its table", async () => {
  const tasks = (n: number) => ({
    moved: query('select 1 as n', { output: { table: 'moved' } }),
    reader: query(`select n + ${n} as n from moved`, { result: true }),
  });
  const directories = async () => (await entriesOf(test.pangu, TABLES_DIRECTORY)).map(({ path }) => path);
  const master = test.kuafu.service(fuxiMasterService, `nuwa://local/${FUXI_MASTER_SERVICE}/`);
  const drain = (reason: string | null) => Promise.all([1, 2, 3].map((i) => master.drain({ node: `node-${i}`, reason })));
  const before = await directories();
  await run(tasks(1));
  await drain('a test');
  const job = await start(tasks(2));
  const { runId } = await job.describe();
  await expect.poll(async () => (await stepsOf(job)).join(), { timeout: 60_000 }).toMatch(/Containers|exchange/);
  const directory = (await directories()).find((path) => !before.includes(path))!;
  for (const { path } of await entriesOf(test.pangu, directory)) await test.pangu.rm(path, { skipTrash: true });
  await drain(null);
  expect((await resultOf(job)).values).toEqual({ reader: [{ n: 3 }] });
  expect((await job.describe()).runId).not.toBe(runId);
  expect(await sql('from moved')).toEqual([[1]]);
});

it('the history of an ended job has what its worker would answer', async () => {
  const jobs = [
    await start({ a: query('select 1 as n', { result: true }) }),
    await start({ a: { run: sh('exit 1') } }),
    await start({ a: { run: sh('tail -f /dev/null') } }),
  ];
  await jobs[2]!.cancel();
  await Promise.all([resultOf(jobs[0]!), failureOf(jobs[1]!), failureOf(jobs[2]!)]);
  for (const job of jobs) expect(await storedOverview(job, (await job.describe()).runId)).toEqual(await job.query('overview'));
});
