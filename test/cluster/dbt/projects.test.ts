/** Small examples of tasks with a private database. Each test has its own job and schemas. */

import { mkdtemp, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DuckDBInstance } from '@duckdb/node-api';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { lineageClient } from '../../../services/lineage/client.ts';
import { progressOf, type TestCluster } from '../../helpers/cluster.ts';
import { lacks } from '../../helpers/requirements.ts';
import { query } from '../../helpers/short-jobs.ts';
import { dbtJobs, dbtPackages, openSmallCluster, project, sources, succeeded, table } from './dbt-jobs.ts';

let test: TestCluster;
let directory: string;
let packages: string;

const { start, fail, sql, versionOf, kindsIn } = dbtJobs(() => test);
const run = async (tasks: object, more: object) => progressOf(await succeeded(await start(tasks, more)));
const dbt = (more: object = {}) => ({ run: { dbt: '.' }, requirements: false, env: { PYTHONPATH: packages }, ...more });
async function runAll(...statements: string[]): Promise<void> {
  for (const statement of statements) await sql(statement);
}

async function freshnessOf(...tables: string[]): Promise<Record<string, string>> {
  const { records } = await lineageClient(test.kuafu, 'local').tableStates({ tables });
  return Object.fromEntries(records.map(({ output, freshness }) => [output.location, freshness]));
}

describe.skipIf(lacks('python3'))('a task with a private database', () => {
  beforeAll(async () => {
    directory = await mkdtemp(join(tmpdir(), 'feitian-test-dbt-'));
    packages = await dbtPackages();
    test = await openSmallCluster();
  }, 900_000);
  afterAll(async () => {
    await test?.stop();
    await rm(directory, { recursive: true, force: true });
  });

  it('reads what earlier tasks of its run have replaced and merged, also through a view', async () => {
    await runAll('create schema landed', 'create table landed.stock as select 1 as id, 10 as n union all select 2, 20');
    await sql('create view landed.plenty as from landed.stock where n >= 20');
    const job = project('early', {
      'models/sources.yml': sources('landed', 'prices', 'stock', 'plenty'),
      'models/worth.sql': table("select id, n * price as worth from {{ source('landed', 'stock') }}, {{ source('landed', 'prices') }}"),
      'models/plenty_ids.sql': table("select id from {{ source('landed', 'plenty') }}"),
    });
    const tasks = (price: number, stock: string) => ({
      prices: query(`select ${price} as price`, { output: { table: 'landed.prices' } }),
      stock: query(`from (values ${stock}) t(id, n)`, { output: { table: 'landed.stock', key: ['id'] } }),
      build: dbt({ cache: true }),
    });
    const lists = () => sql('select list(worth order by id), (select list(id order by id) from early.plenty_ids) from early.worth');
    await run(tasks(2, '(3, 30)'), job);
    expect((await lists())[0]).toEqual([
      [20, 40, 60],
      [2, 3],
    ]);
    await run(tasks(3, '(1, 50), (2, 1)'), job);
    expect((await lists())[0]).toEqual([
      [150, 3, 90],
      [1, 3],
    ]);
    expect(await freshnessOf('early.worth', 'early.plenty_ids')).toEqual({ 'early.worth': 'fresh', 'early.plenty_ids': 'fresh' });
  });

  it('writes only the difference of a large table, unless its model sorts the rows', async () => {
    await runAll('create schema heap', 'create table heap.items as select range as id, 0 as v from range(20000)');
    const text = Array.from({ length: 10 }, (_, i) => `sha256(id || '${i}')`);
    const select = `select *, concat(${text}) as text from {{ source('heap', 'items') }}`;
    const job = project('bulky', {
      'models/sources.yml': sources('heap', 'items'),
      'models/wide.sql': table(select),
      'models/sorted.sql': table(`${select} order by id`),
    });
    const tasks = { build: dbt(), total: query('select count(*) as n, sum(v) as v from bulky.wide', { output: { table: 'bulky_total' } }) };
    await run(tasks, job);
    await runAll('update heap.items set v = 1 where id % 1000 = 0', 'delete from heap.items where id = 7');
    expect((await run(tasks, job)).notes).toEqual(
      expect.arrayContaining([
        'build: the table bulky.wide gets only its difference: 20 rows added, 21 rows removed',
        'build: the table bulky.sorted is written whole: its model has "order by"',
      ]),
    );
    expect(await sql('select n::int, v::int from bulky_total')).toEqual([[19_999, 20]]);
    expect(await sql('(from bulky.wide except all from bulky.sorted) union all (from bulky.sorted except all from bulky.wide)')).toEqual(
      [],
    );
    const version = await versionOf('bulky.wide');
    await run(tasks, job);
    expect(await versionOf('bulky.wide')).toBe(version);
  });

  it('gives its new tables and views to later tasks and to checks, and a failed check publishes nothing', async () => {
    await runAll('create schema till', 'create table till.sales as select 5 as amount');
    const job = project('later', {
      'models/sources.yml': sources('till', 'sales'),
      'models/sales.sql': table("select * from {{ source('till', 'sales') }}"),
      'models/doubled.sql': "select amount * 2 as amount from {{ ref('sales') }}",
    });
    const tasks = {
      build: dbt({ checks: { sql: 'from later.doubled where amount < 0' } }),
      total: query('select sum(amount)::int as total from later.doubled', { output: { table: 'later_total' } }),
    };
    const totals = () => sql('select total, (select sum(amount)::int from later.sales) from later_total');
    await run(tasks, job);
    expect(await totals()).toEqual([[10, 5]]);
    expect((await run(tasks, job)).tasks.total!.skipped).toBe(1);
    await sql('insert into till.sales values (2)');
    await run(tasks, job);
    expect(await totals()).toEqual([[14, 7]]);
    await sql('insert into till.sales values (-1)');
    expect((await fail(tasks, job)).type).toBe('CheckFailed');
    expect(await totals()).toEqual([[14, 7]]);
  });

  it('gets the rows of a table that a model reads without ref() or source()', async () => {
    await runAll('create schema loose', 'create table loose.named as select 1 as n', 'create table loose.unnamed as select 2 as n');
    const job = project('direct', {
      'models/sources.yml': sources('loose', 'named'),
      'models/counted.sql': table("select count(*)::int as n from (from {{ source('loose', 'named') }} union all from loose.unnamed)"),
    });
    expect(String((await run({ build: dbt() }, job)).notes)).toContain('loose.unnamed without ref() or source()');
    expect(await sql('from direct.counted')).toEqual([[2]]);
    await sql('insert into loose.unnamed values (3)');
    expect(await freshnessOf('direct.counted')).toEqual({ 'direct.counted': 'stale' });
    await run({ build: dbt() }, job);
    expect(await sql('from direct.counted')).toEqual([[3]]);
  });

  it('gets such a table also from a schema that the project names nowhere else', async () => {
    await runAll('create schema apart', 'create table apart.rates as select 7 as rate');
    await run({ build: dbt() }, project('undeclared', { 'models/rates.sql': table('select * from apart.rates') }));
    expect(await sql('from undeclared.rates')).toEqual([[7]]);
  });

  it('keeps the databases of its sources and models apart', async () => {
    await runAll('create schema pond', 'create table pond.fish as select 1 as id', 'create table pond.frogs as select 2 as id');
    await sql('create table shore as select 3 as id');
    const job = project('apart', {
      'profiles.yml':
        "apart: { outputs: { dev: { type: duckdb, path: \"data/{{ env_var('NAME', 'house') }}.duckdb\", attach: [{ path: Lake.duckdb }] } } }",
      'models/sources.yml': 'sources: [{ name: pond, database: Lake, tables: [{ name: fish }] }]',
      'models/listed.sql': table(`select list(concat_ws('.', table_catalog, table_schema, table_name) order by table_name) as names
        from information_schema.tables where table_schema = 'pond' or table_name = 'shore'`),
      'models/seen.sql': `{{ config(materialized='incremental', database='marts') }}
        select id, '{{ this.database }}' as name from (from {{ source('pond', 'fish') }} union all from lake.pond.frogs)`,
      'models/total.sql': "select sum(id)::int as n, min(name) as name from {{ ref('seen') }}, house.main.shore as s(other)",
    });
    await run({ build: dbt() }, { ...job, name: 'kept_apart' });
    await run({ build: dbt({ run: { dbt: { select: 'seen' } } }) }, { ...job, name: 'kept_apart' });
    expect(await sql('from kept_apart.listed')).toEqual([[['Lake.pond.fish', 'Lake.pond.frogs', 'house.main.shore']]]);
    expect(await sql('from kept_apart.total')).toEqual([[6, 'marts']]);
    expect(await kindsIn('kept_apart')).toMatchObject({ 'kept_apart.total': 'view' });
  });

  it('refuses to make one table of two relations, and leaves the source alone', async () => {
    await runAll('create schema twin', 'create table twin.orders as select 100 as amount');
    const failureWith = (source: string, model = table('select 1 as amount'), name = 'orders') =>
      fail({ build: dbt() }, project('twin', { 'models/sources.yml': `sources: [${source}]`, [`models/${name}.sql`]: model }));
    const inLake = '{ name: lake, database: lake, schema: twin, tables: [{ name: orders }] }';
    const inOwn = '{ name: own, schema: twin, tables: [{ name: orders }] }';
    const hook = table('select 1 as n', "post_hook='create table feitian.twin.orders as select 1 as amount'");
    expect([
      await failureWith(inLake),
      await failureWith(`${inLake}, ${inOwn}`, 'select 1 as n', 'other'),
      await failureWith(inOwn),
      await failureWith(inLake, hook, 'hooked'),
    ]).toMatchObject(
      [
        'and the model orders (feitian.twin.orders) would both be the table twin.orders',
        'and the source own.orders (feitian.twin.orders) would both be',
        'the model orders would replace twin.orders, which is the source own.orders',
        'feitian.twin.orders and lake.twin.orders, which are both twin.orders',
      ].map((text) => ({ type: 'InvalidJob', message: expect.stringContaining(text) })),
    );
    expect([await sql('from twin.orders'), await versionOf('twin.orders')]).toEqual([[[100]], 1]);
  });

  it("publishes a hook's changes of a table that was made in SQL, with its rows, defaults and not null", async () => {
    await runAll('create schema diary', "create table diary.loads (n int not null, origin text default 'sql')");
    await runAll('insert into diary.loads (n) values (7)', 'create table diary.old as select 1 as n');
    const hooks =
      "post_hook=['insert into diary.loads (n) values (1)', 'alter table diary.old add column m int default 2', 'drop table diary.kept']";
    await sql('create table diary.kept as select 1 as n');
    const { warnings } = await run({ build: dbt() }, project('noting', { 'models/noted.sql': table('select 1 as n', hooks) }));
    expect(warnings).toEqual([expect.stringContaining('has dropped diary.kept, but it stays published')]);
    expect(await sql('from diary.kept')).toEqual([[1]]);
    await sql('insert into diary.loads (n) values (9)');
    expect(await sql('select list(n order by n), list(distinct origin) from diary.loads')).toEqual([[[1, 7, 9], ['sql']]]);
    await expect(sql('insert into diary.loads (n) values (null)')).rejects.toThrow(/null/i);
    expect(await sql('from diary.old')).toEqual([[1, 2]]);
  });

  it("publishes a view that depends on the profile's settings as a table, with the rows that dbt has tested", async () => {
    await runAll('create schema tokyo', "create table tokyo.pay as select timestamptz '2026-03-01 20:00:00+00' as paid_at");
    const profile = {
      target: "{{ env_var('STAGE', 'east') }}",
      outputs: { west: { type: 'duckdb' }, east: { type: 'duckdb', settings: { TimeZone: 'Asia/Tokyo' } } },
    };
    const job = project('zoned', {
      'profiles.yml': JSON.stringify({ zoned: profile }),
      'models/sources.yml': sources('tokyo', 'pay'),
      'models/days.sql': "select paid_at::date::text as day from {{ source('tokyo', 'pay') }}",
      'models/one.sql': "select count(*) as n from {{ source('tokyo', 'pay') }}",
      'models/here.sql': 'select current_database() as name',
    });
    const { notes } = await run({ build: dbt() }, job);
    expect(String(notes)).toContain('zoned.days is published as a table with its present rows, because it depends on the setting TimeZone');
    expect(await kindsIn('zoned')).toEqual({ 'zoned.days': 'table', 'zoned.here': 'table', 'zoned.one': 'view' });
    expect(await sql('from zoned.days, zoned.here')).toEqual([['2026-03-02', 'feitian']]);
  });

  it('finds the tables that earlier tasks write, and fetches only those that it uses', async () => {
    const job = project('finding', {
      'models/found.sql': table(`select list(table_name order by table_name) as tables,
        (select list(column_name) from information_schema.columns where table_name = 'asked') as columns
        from information_schema.tables where table_schema = 'found_raw' and table_type = 'BASE TABLE'`),
    });
    await sql('create schema found_raw');
    const tasks = (column: string) => ({
      asked: query(`select 1 as ${column}`, { output: { table: 'found_raw.asked' } }),
      other: query('select 1 as n', { output: { table: 'found_raw.unread' } }),
      build: dbt(),
    });
    for (const column of ['a', 'b']) {
      const { notes } = await run(tasks(column), job);
      expect(await sql('from finding.found')).toEqual([[['asked', 'unread'], [column]]]);
      expect(String(notes)).toContain('uses found_raw.asked without');
    }
  });

  it('is not disturbed by the types of tables that it does not use', async () => {
    const values = `null as nothing, 1::variant as any_value, 'POINT(1 2)'::geometry as point, 'a'::enum('a') as letter, {'a b': [1]} as nested`;
    await runAll(
      'create schema odd',
      `create table odd."a ""b" as select ${values}`,
      `create view odd.seen as select ${values}, [null] as nulls`,
    );
    await run({ build: dbt() }, project('undisturbed', { 'models/one.sql': table('select 1 as n') }));
    expect(await sql('from undisturbed.one')).toEqual([[1]]);
  });

  it('spells a source as the project does if the cluster has folded its name', async () => {
    await runAll('create schema FOLDED', 'create table FOLDED.Pay as select 1 as n');
    const job = project('spelling', {
      'models/sources.yml': sources('FOLDED', 'Pay'),
      'models/found.sql': table("select table_schema, table_name from information_schema.tables where table_schema ilike 'folded'"),
    });
    await run({ build: dbt() }, job);
    expect(await sql('from spelling.found')).toEqual([['FOLDED', 'Pay']]);
  });

  it('gives the rowid of a source in the order of its inserts, and refuses it once that order is lost', async () => {
    await runAll(
      'create schema log',
      "create table log.t as from (values (1, 'a'), (2, 'b')) t(k, v)",
      "insert into log.t values (2, 'c')",
    );
    const job = project('latest', {
      'models/sources.yml': sources('log', 't'),
      'models/latest.sql': table("select arg_max(v, rowid) as v from {{ source('log', 't') }} where k = 2"),
    });
    await run({ build: dbt() }, job);
    expect(await sql('from latest.latest')).toEqual([['c']]);
    await sql("update log.t set v = 'z' where k = 1");
    expect((await fail({ build: dbt({ retry: { maxAttempts: 1 } }) }, job)).message).toContain(
      'the rowid of log.t does not follow its inserts',
    );
  });

  it('refuses to leave out the settings of a profile in another directory', async () => {
    const job = project('nested', {
      'dbt/dbt_project.yml': 'name: nested\nprofile: nested',
      'other/profiles.yml': '[a, list]',
      'config/profiles.yml': 'nested: { outputs: { dev: { type: duckdb, settings: { integer_division: true } } } }',
      'dbt/models/half.sql': table('select 7 / 2 as n'),
    });
    const build = dbt({ run: { dbt: 'dbt' } });
    expect((await fail({ build }, job)).message).toContain('"DBT_PROFILES_DIR": "../config"');
    await run({ build: { ...build, env: { ...build.env, DBT_PROFILES_DIR: '../config' } } }, job);
    expect(await sql('from nested.half')).toEqual([[3]]);
  });

  it('names a missing source, and warns of a table whose model is gone', async () => {
    const files = { 'models/sources.yml': sources('absent', 'trips'), 'models/trips.sql': table("from {{ source('absent', 'trips') }}") };
    expect(await fail({ build: dbt() }, project('moved', files))).toMatchObject({
      type: 'InvalidJob',
      message: expect.stringContaining('lacks these sources of the project: absent.trips'),
    });
    await run({ build: dbt() }, project('moved', { 'models/Before.sql': table('select 1 as n') }));
    const { warnings } = await run({ build: dbt() }, project('moved', { 'models/after.sql': table('select 1 as n') }));
    expect(warnings).toEqual([expect.stringContaining('no longer builds moved.before')]);
  });

  it('refuses an external model', async () => {
    const model = `{{ config(materialized='external', location='${join(directory, 'exported.parquet')}') }} select 1 as n`;
    const failure = await fail({ build: dbt() }, project('exported', { 'models/exported.sql': model }));
    expect(failure).toMatchObject({ type: 'InvalidJob', message: expect.stringContaining('the model exported is external') });
    expect(await readdir(directory)).not.toContain('exported.parquet');
  });

  it('reads an attached database, but writes to it neither a model nor in a hook', async () => {
    const path = join(directory, 'other.duckdb');
    const instance = await DuckDBInstance.create(path);
    const connection = await instance.connect();
    await connection.run('create table numbers as select 1 as n');
    connection.closeSync();
    instance.closeSync();
    const profiles = JSON.stringify({ attaching: { target: 'dev', outputs: { dev: { type: 'duckdb', attach: [{ path }] } } } });
    const job = (config: string) =>
      project('attaching', {
        'profiles.yml': profiles,
        'models/copied.sql': `{{ config(materialized='table', ${config}) }} select * from other.main.numbers`,
      });
    const tasks = { build: dbt({ retry: { maxAttempts: 1 } }) };
    expect(await fail(tasks, job("database='other'"))).toMatchObject({
      type: 'InvalidJob',
      message: expect.stringContaining('copied would be written to the attached database other'),
    });
    expect((await fail(tasks, job("pre_hook='insert into other.main.numbers values (2)'"))).message).toContain('read-only');
    expect((await run(tasks, job(''))).warnings).toEqual([expect.stringContaining('reads the attached database other')]);
    expect(await sql('from attaching.copied')).toEqual([[1]]);
  });

  it('publishes a view that reads a file of the project as a table', async () => {
    const job = (rates: string) =>
      project('filed', {
        'data/rates.csv': `rate\n${rates}\n`,
        'models/rates.sql': "select rate::int as rate from read_csv('data/rates.csv')",
        'models/top_rate.sql': "select max(rate) as rate from {{ ref('rates') }}",
      });
    expect(String((await run({ build: dbt() }, job('3'))).notes)).toContain('the view filed.rates is published as a table');
    expect(await kindsIn('filed')).toEqual({ 'filed.rates': 'table', 'filed.top_rate': 'view' });
    await run({ build: dbt() }, job('3\n4'));
    expect(await sql('from filed.top_rate')).toEqual([[4]]);
  });

  it('reports each model and its tests, and a model is stale only when its own source changes', async () => {
    await runAll('create schema farm', 'create table farm.apples as select 1 as id', 'create table farm.pears as select 1 as id');
    const job = project('fruit', {
      'models/sources.yml': sources('farm', 'apples', 'pears'),
      'models/tests.yml': 'models: [{ name: apples, description: All apples, columns: [{ name: id, data_tests: [unique, not_null] }] }]',
      'models/apples.sql': table("select * from {{ source('farm', 'apples') }}"),
      'models/stg_pears.sql': "select * from {{ source('farm', 'pears') }}",
      'models/pears.sql': table("select * from {{ ref('stg_pears') }}"),
      'models/juice.sql': table("select count(*) as n from {{ ref('apples') }}"),
    });
    // This task installs the default libraries.
    const tasks = { build: { run: { dbt: '.' }, cache: true } };
    expect((await run(tasks, job)).built!.build).toMatchObject([
      { table: 'fruit.apples', kind: 'table', state: 'built', rows: 1, isChanged: true, tests: { passed: 2, failed: 0 }, key: ['id'] },
      { table: 'fruit.juice', rows: 1 },
      { table: 'fruit.pears', rows: 1 },
      { table: 'fruit.stg_pears', kind: 'view', state: 'built' },
    ]);
    const { records, upstream } = await lineageClient(test.kuafu, 'local').describe({ location: 'fruit.juice' });
    expect(records).toMatchObject([{ madeFrom: [{ location: 'fruit.apples' }], inputs: [{ source: 'farm.apples' }] }]);
    expect(upstream).toMatchObject([{ output: { location: 'fruit.apples' }, description: 'All apples' }]);

    const states = () => freshnessOf('fruit.apples', 'fruit.juice', 'fruit.pears');
    await sql('insert into farm.pears values (2)');
    expect(await states()).toEqual({ 'fruit.apples': 'fresh', 'fruit.juice': 'fresh', 'fruit.pears': 'stale' });
    const { built } = await run(tasks, job);
    expect(built!.build!.filter(({ isChanged }) => isChanged).map(({ table }) => table)).toEqual(['fruit.pears']);
    await sql('insert into farm.apples values (1)');
    expect(await states()).toEqual({ 'fruit.apples': 'stale', 'fruit.juice': 'stale', 'fruit.pears': 'fresh' });

    const failed = await start(tasks, job);
    await expect(failed.result()).rejects.toThrow();
    expect((await progressOf(failed)).built!.build).toEqual(
      expect.arrayContaining([
        expect.objectContaining({ table: 'fruit.apples', tests: { passed: 1, warned: 0, failed: 1 } }),
        expect.objectContaining({ table: 'fruit.juice', state: 'skipped' }),
      ]),
    );
  });

  it('knows the sources of a model behind a view that the selection leaves out', async () => {
    await runAll('create schema sea', 'create table sea.fish as select 1 as id');
    const job = project('catch', {
      'models/sources.yml': sources('sea', 'fish'),
      'models/stg_fish.sql': "select * from {{ source('sea', 'fish') }}",
      'models/fish.sql': table("select * from {{ ref('stg_fish') }}"),
    });
    await run({ build: dbt({ cache: true }) }, job);
    await run({ build: dbt({ cache: true, run: { dbt: { select: 'fish' } } }) }, job);
    expect(await freshnessOf('catch.fish')).toEqual({ 'catch.fish': 'fresh' });
    await sql('insert into sea.fish values (2)');
    expect(await freshnessOf('catch.fish')).toEqual({ 'catch.fish': 'stale' });
  });

  it('publishes a change of capitals in a column that ignores them', async () => {
    const files = (name: string) => ({ 'models/people.sql': table(`select '${name}' collate nocase as name`) });
    for (const name of ['ann', 'Ann']) await run({ build: dbt() }, project('capitals', files(name)));
    expect(await sql('from capitals.people')).toEqual([['Ann']]);
  });

  it('publishes nothing of a command that damages or deletes its file', async () => {
    const write = `import duckdb, os; duckdb.connect(os.environ['FEITIAN_DUCKDB']).sql('create or replace table t as select ' + os.environ['N'] + ' as n')`;
    const tasks = (n: number, then: string) => ({
      load: {
        run: { command: ['sh', '-c', `python3 -c "${write}" && ${then}`] },
        env: { PYTHONPATH: packages, N: String(n) },
        output: { schema: 'damaged' },
      },
    });
    await run(tasks(1, 'true'), { name: 'damaged' });
    for (const damage of ['echo garbage >', 'truncate -s 20000', 'truncate -s 0', 'rm'])
      expect(await fail(tasks(2, `${damage} "$FEITIAN_DUCKDB"`), { name: 'damaged' }), damage).toMatchObject({
        type: 'InvalidJob',
        message: expect.stringContaining("the program's database can't be opened"),
      });
    expect([await sql('from damaged.t'), await versionOf('damaged.t')]).toEqual([[[1]], 1]);
  });
});
