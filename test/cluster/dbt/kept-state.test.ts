/** A failed run publishes nothing, and each run begins in a new directory. These tests show that this loses nothing which plain dbt or dlt keeps. */

import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { DAY_MS } from '../../../services/base/units.ts';
import type { TestCluster } from '../../helpers/cluster.ts';
import { lacks } from '../../helpers/requirements.ts';
import { seededRandom } from '../../helpers/seeded-random.ts';
import { RUN_SEED } from '../../helpers/seeds.ts';
import { dbtJobs, dbtPackages, openSmallCluster, project, sources, succeeded, table } from './dbt-jobs.ts';

let test: TestCluster;
let packages: string;

const { start, fail, sql, undo, kindsIn } = dbtJobs(() => test);
const run = async (tasks: object, more: object) => succeeded(await start(tasks, more));
const dbt = () => ({ build: { run: { dbt: '.' }, requirements: false, env: { PYTHONPATH: packages }, retry: { maxAttempts: 1 } } });

const microbatch = (name: string, select: string) =>
  project(name, {
    'models/sources.yml': `sources: [{ name: raw, schema: ${name}_raw, tables: [{ name: visits, config: { event_time: day } }] }]`,
    'models/daily.sql': `{{ config(materialized='incremental', incremental_strategy='microbatch', event_time='day', batch_size='day', begin='2026-03-01') }}
      ${select} from {{ source('raw', 'visits') }}`,
    'tests/no_negatives.sql': "from {{ ref('daily') }} where n < 0",
  });

const dayOf = (day: number): string => new Date(Date.UTC(2026, 2, 1) + day * DAY_MS).toISOString().slice(0, 10);

describe.skipIf(lacks('python3'))('a task with a private database', () => {
  beforeAll(async () => {
    packages = await dbtPackages();
    test = await openSmallCluster();
  }, 900_000);
  afterAll(() => test?.stop());

  it("builds a microbatch model up to the job's date, without a gap after failed, missed and undone nights", {
    timeout: 600_000,
  }, async () => {
    const random = seededRandom(RUN_SEED);
    await sql('create schema batched_raw');
    await sql(
      "create table batched_raw.visits as select timestamp '2026-03-01 12:00' + to_days(i::int) as day, 1 as n from range(40) t(i)",
    );
    const job = microbatch('batched', 'select *');
    const on = (day: number) => ({ ...job, date: dayOf(day) });
    const days = async () => (await sql('select day::date::text from batched.daily order by day')).flat();
    const daysUpTo = (last: number) => Array.from({ length: last + 1 }, (_, day) => dayOf(day));

    let today = 1;
    await run(dbt(), on(today));
    expect(await days()).toEqual(daysUpTo(today));

    today += 2 + random.int(3);
    await sql(`update batched_raw.visits set n = -1 where day::date = '${dayOf(today)}'`);
    expect((await fail(dbt(), on(today))).type).toBe('CheckFailed');
    await sql('update batched_raw.visits set n = 1');

    today += 2 + random.int(3);
    const undone = await run(dbt(), on(today));
    expect(await days()).toEqual(daysUpTo(today));
    await undo(undone);

    // A run for a past date does not count as the last one.
    await run(dbt(), on(0));
    await sql(`update batched_raw.visits set n = 2 where day::date = '${dayOf(0)}'`);
    today += 2 + random.int(3);
    // It is still the day before in UTC, which dbt's batches use.
    await run(dbt(), { ...job, date: `${dayOf(today + 1)}T03:00`, timezone: 'Asia/Tokyo' });
    expect(await days()).toEqual(daysUpTo(today));
    expect(await sql('select max(n) from batched.daily')).toEqual([[1]]);
  });

  it('goes on from the rows of a microbatch table that was made in SQL, and names the error of a batch', async () => {
    await sql('create schema moved_raw');
    await sql(
      "create table moved_raw.visits as select timestamp '2026-03-01 12:00' + to_days(i::int) as day, i::int as n from range(9) t(i)",
    );
    await sql('create schema moved');
    await sql('create table moved.daily as from moved_raw.visits where n < 2');
    const failing = microbatch('moved', "select day, if(n = 4, error('no fourth day'), n) as n");
    const { type, message } = await fail(dbt(), { ...failing, date: dayOf(6) });
    expect([type, message]).toEqual(['ProgramFailed', expect.stringMatching(/daily.*the batch of 2026-03-05 00:00: .*no fourth day/s)]);
    await run(dbt(), { ...microbatch('moved', 'select *'), date: dayOf(6) });
    expect(await sql('select list(n order by n) from moved.daily')).toEqual([[[0, 1, 2, 3, 4, 5, 6]]]);
  });

  it('keeps the rows of store_failures when it fails', async () => {
    await sql('create schema tested_raw');
    await sql('create table tested_raw.pay as select range::int as n from range(3)');
    const job = project('tested', {
      'models/sources.yml': sources('tested_raw', 'pay'),
      'models/pay.sql': table("from {{ source('tested_raw', 'pay') }}"),
      'tests/negative.sql': "{{ config(store_failures=true) }} from {{ ref('pay') }} where n < 0",
      'tests/large.sql': "{{ config(store_failures_as='view', severity='warn') }} from {{ ref('pay') }} where n > 10",
    });
    const failingRows = async (): Promise<unknown[]> => {
      const { type, message } = await fail(dbt(), job);
      expect([type, message]).toEqual(['CheckFailed', expect.stringContaining('1 test has failed: negative')]);
      const queries = message.split('\n').filter((line) => line.startsWith('from '));
      return Promise.all(queries.map(async (query) => (await sql(`${query} order by n`)).flat()));
    };
    await sql('insert into tested_raw.pay values (-1), (11)');
    expect(await failingRows()).toEqual([[11], [-1]]);
    expect(await kindsIn('tested', 'tested_dbt_test__audit')).toEqual({});
    await sql('delete from tested_raw.pay where n not between 0 and 10');
    await run(dbt(), job);
    await sql('insert into tested_raw.pay values (-2), (-3), (12)');
    expect(await failingRows()).toEqual([[12], [-3, -2]]);
    expect(await sql('select count(*)::int from tested.pay')).toEqual([[3]]);
  });

  describe('that runs dlt', () => {
    const load = (name: string, last: number, calls: string, options = '') => {
      const program = `import dlt
@dlt.resource(write_disposition="append")
def contacts(last=dlt.sources.incremental("id")):
    yield [{"id": id} for id in range(1, ${last + 1})]
pipeline = dlt.pipeline("steps", destination="duckdb", dataset_name="${name}", ${options})
${calls}`;
      const task = {
        run: { command: ['python3', 'load.py'] },
        output: { schema: name },
        requirements: false,
        env: { PYTHONPATH: packages },
      };
      return [{ load: task }, { name, files: { 'load.py': program } }] as const;
    };
    const STEPS = 'pipeline.extract(contacts); pipeline.normalize(); pipeline.load()';
    const idsIn = async (name: string) => (await sql(`select id::int from ${name}.contacts order by id`)).flat();

    it('has the cursor of the published rows, however the pipeline is called', async () => {
      await run(...load('stepwise', 2, STEPS));
      await undo(await run(...load('stepwise', 3, STEPS)));
      await run(...load('stepwise', 4, STEPS));
      await run(...load('stepwise', 5, 'pipeline.run(contacts)'));
      await run(...load('stepwise', 5, STEPS));
      expect(await idsIn('stepwise')).toEqual([1, 2, 3, 4, 5]);
      await sql('drop schema stepwise cascade');
      await run(...load('stepwise', 2, STEPS));
      expect(await idsIn('stepwise')).toEqual([1, 2]);
    });

    it('is refused if it has lost its cursor, and says how to get that', async () => {
      const elsewhere = 'pipelines_dir=__import__("tempfile").mkdtemp()';
      await run(...load('elsewhere', 2, STEPS, elsewhere));
      const failure = await fail(...load('elsewhere', 3, STEPS, elsewhere));
      expect(failure).toMatchObject({ type: 'InvalidJob', message: expect.stringContaining('call pipeline.sync_destination()') });
      for (const last of [2, 3]) await run(...load('elsewhere', last, `pipeline.sync_destination(); ${STEPS}`, elsewhere));
      await run(...load('elsewhere', 3, 'pipeline.run(contacts)', elsewhere));
      expect(await idsIn('elsewhere')).toEqual([1, 2, 3]);
    });
  });
});
