/** Plans and trials of repositories with mirrors, against a real source. Each test has its own schema there. */

import { afterAll, beforeAll, expect, it } from 'vitest';
import type { PlanView } from '../../../infra/cli/repository/plan-view.ts';
import { summarizeOutput } from '../../../services/fuxi/core/diff/describe-diff.ts';
import { lineageClient } from '../../../services/lineage/client.ts';
import { statesClient } from '../../../services/repair/client.ts';
import { secretsClient } from '../../../services/secrets/client.ts';
import { openCluster, type TestCluster } from '../../helpers/cluster.ts';
import { newTestDirectory } from '../../helpers/cluster-directories.ts';
import { mirrorOf } from '../../helpers/mirrors.ts';
import { type OutsideDatabase, startOutsideDatabase } from '../../helpers/outside-databases.ts';
import { DAILY, type Files, newRepository } from '../../helpers/repositories.ts';
import { query, shortJobs } from '../../helpers/short-jobs.ts';

let test: TestCluster;
let source: OutsideDatabase;
const setConnection = (name: string, url: string, slots?: number) =>
  secretsClient(test.kuafu, 'local').setConnection({ group: 'default', name, url, slots });
beforeAll(async () => {
  [test, source] = await Promise.all([openCluster({ nodes: 1, cpuPerNode: 6, memoryMiBPerNode: 6144 }), startOutsideDatabase('postgres')]);
  await setConnection('shop', source.url);
});
afterAll(() => Promise.all([test?.stop(), source?.stop()]));

const { sql, start } = shortJobs(() => test);
const inSchema = (schema: string, statements: string) =>
  source.query(`create schema if not exists ${schema}; set search_path = ${schema}; ${statements}`);
const job = (name: string, tasks: object, more = {}) => ({ [`jobs/${name}.yaml`]: { name, schedule: DAILY, tasks, ...more } });
const model = (table: string, text: string) => query(text, { output: { table } });
const matching = (...patterns: RegExp[]) => patterns.map((pattern) => expect.stringMatching(pattern));
const changesOf = ({ diff }: PlanView) => Object.fromEntries(diff!.outputs.map((output) => [output.name, summarizeOutput(output)]));

async function repositoryOf(files: Files) {
  const repository = await newRepository(await newTestDirectory(), { FEITIAN_DIR: test.dir }, files);
  async function run(...names: string[]) {
    for (const name of names) expect(await repository.answer('job', 'schedules', 'run', name, '--wait')).toMatchObject({ code: 0 });
  }
  return { ...repository, run };
}

it('the first run creates the schema of its models, and a trial does not', async () => {
  const checks = { sql: 'from marts.total where n < 0' };
  const repository = await repositoryOf({
    ...job('marts', { one: { output: { key: ['n'] } }, total: { checks } }, { models: { directory: 'models', schema: 'marts' } }),
    'jobs/models/one.sql': 'select 1 as n',
    'jobs/models/total.sql': 'select sum(n)::int as n from marts.one',
  });
  expect(changesOf(await repository.plan('--try'))).toEqual({ 'marts.one': 'new; 1 row added', 'marts.total': 'new; 1 row added' });
  expect((await sql('show schemas')).flat()).not.toContain('marts');
  await repository.apply();
  await repository.run('marts');
  expect(await sql('from marts.total')).toEqual([[1]]);
  expect((await repository.plan('--repair')).stale).toEqual([]);
  await repository.commit(job('typo', { t: model('mart.t', 'select 1 as n') }));
  expect(await repository.problems()).toEqual(matching(/there is no schema mart;/));
});

it('mirrors share a schema unless they would write one table', async () => {
  await inSchema('shared', 'create table orders (id int primary key); create table countries (id int primary key)');
  const nightly = (input = {}) => job('nightly', { copy: mirrorOf('shared', input) });
  const repository = await repositoryOf({ ...job('hourly', { copy: mirrorOf('shared', { tables: 'shared.orders' }) }), ...nightly() });
  expect(await repository.problems()).toEqual(matching(/the job nightly copies shared.orders too/));
  await repository.commit(nightly({ except: ['orders'] }));
  expect((await repository.apply()).problems).toEqual([]);
  await repository.run('hourly', 'nightly');
  expect((await repository.plan()).problems).toEqual([]);
  const other = await repositoryOf(job('weekly', { copy: mirrorOf('shared', { tables: 'shared.c*' }) }));
  expect(await other.problems()).toEqual(matching(/the job nightly copies shared.countries too/));
  await other.commit(job('weekly', { t: model('shared.orders', 'select 1 as id') }));
  expect(await other.problems()).toEqual(matching(/the job hourly copies shared.orders too/));
});

it('the copies of a mirror that an apply removes are not fresh, until it is back', async () => {
  for (const schema of ['lone', 'first', 'second']) await inSchema(schema, 'create table t (id int primary key)');
  const [lone, kept] = [job('lone', { copy: mirrorOf('lone') }), { first: mirrorOf('first') }];
  const repository = await repositoryOf({ ...lone, ...job('pair', { ...kept, second: mirrorOf('second') }) });
  const lineage = lineageClient(test.kuafu, 'local');
  const stateOf = async (table: string) => (await lineage.tableStates({ tables: [table] })).records[0]!.freshness;
  const states = () => Promise.all(['lone.t', 'first.t', 'second.t'].map(stateOf));
  await repository.apply();
  await repository.run('lone', 'pair');
  expect(await states()).toEqual(['fresh', 'fresh', 'fresh']);
  await repository.commit({ 'jobs/lone.yaml': null, ...job('pair', kept) });
  await repository.apply();
  expect(await states()).toEqual(['unknown', 'fresh', 'unknown']);
  await repository.commit(lone);
  await repository.apply();
  await repository.run('lone');
  expect(await states()).toEqual(['fresh', 'fresh', 'unknown']);

  await inSchema('lone', 'create table u (id int primary key)');
  await repository.commit(job('lone', { copy: mirrorOf('lone', { except: ['t'] }) }));
  await repository.apply();
  await repository.run('lone');
  const { records } = await statesClient(test.kuafu, 'local').tableStates({ tables: ['lone.t'] });
  expect(records).toMatchObject([{ freshness: 'unknown' }]);
});

it('a plan foresees the columns that the first run gives, with "except" and "types"', async () => {
  await inSchema(
    'fresh',
    `create table t (id int primary key, secret text, price numeric, rate numeric, took interval, tags text[], at timestamptz, doc jsonb, u uuid);
     insert into t values (1, 's', 1.5, 2.5, '1 day', '{a}', now(), '{}', gen_random_uuid())`,
  );
  const copy = mirrorOf('fresh', { except: ['t.secret'], types: { 't.rate': 'decimal(9,2)', '*.took': 'interval' } });
  const models = (text: string) => job('fresh-models', { m: model('of_fresh', text) });
  const repository = await repositoryOf({ ...job('fresh', { copy }), ...models('select secret from fresh.t') });
  expect(await repository.problems()).toEqual(matching(/Referenced column "secret" not found/));
  await repository.commit(models('from fresh.none'));
  expect(await repository.problems()).toEqual(matching(/there is no task or table fresh.none/));
  await repository.commit(models('select *, epoch(took) as seconds from fresh.t'));
  expect((await repository.apply()).problems).toEqual([]);
  await repository.run('fresh', 'fresh-models');
  expect(await repository.plan()).toMatchObject({ problems: [], columns: [] });
  await repository.commit(job('fresh', { copy: mirrorOf('fresh', { except: ['t.secrets'] }) }));
  expect(await repository.problems()).toContainEqual(expect.stringMatching(/"except" has t.secrets, which matches no table or column/));
});

it.each(['own', 'another'])('after a migration, the corrected model of the %s job is tried and applied', async (which) => {
  await inSchema(which, "create table users (id int primary key, name text, city text); insert into users values (1, 'Ann', 'Ulm')");
  const files = (text: string, input = {}) => {
    const [copy, m] = [mirrorOf(which, input), model(`of_${which}`, text)];
    return which === 'own' ? job(which, { copy, m }) : { ...job(which, { copy }), ...job('models', { m }) };
  };
  const jobs = which === 'own' ? [which] : [which, 'models'];
  const repository = await repositoryOf(files(`select id, name from ${which}.users`));
  await repository.apply();
  await repository.run(...jobs);
  await sql(`create view ${which}_names as select name from ${which}.users`);
  await sql(`create view ${which}_cities as select city from ${which}.users`);
  await inSchema(which, 'alter table users rename name to full_name');
  expect(await repository.problems()).toEqual(matching(/Referenced column "name" not found/));

  const corrected = `select id, full_name as name from ${which}.users`;
  await repository.commit(files(corrected, { except: ['users.city'] }));
  expect(await repository.problems()).toEqual(matching(new RegExp(`break the view ${which}_cities`)));
  await repository.commit(files(corrected));
  const tried = await repository.plan('--try');
  expect(tried).toMatchObject({ code: 0, columns: [{ table: `${which}.users`, columns: [{ name: 'full_name' }, { name: 'name' }] }] });
  expect(changesOf(tried)).toEqual({ [`of_${which}`]: 'no change' });
  expect(tried.diff!.notes).toEqual(matching(/the trials read new ones/, /compared with the published ones/));
  await repository.apply();
  await repository.run(...jobs);
  expect(await sql(`from of_${which}`)).toEqual([[1, 'Ann']]);
});

it('a plan names the value behind a mistake, and the readers of a copy whose table was renamed', async () => {
  await inSchema('odd', 'create table w (id int primary key, n numeric); insert into w values (1, 9), (3, 1 / 1.19)');
  const files = (text: string, input = {}) => ({
    ...job('odd', { copy: mirrorOf('odd', input) }),
    ...job('square', { m: model('squares', text) }),
  });
  const repository = await repositoryOf(files('select n * n as n from odd.w'));
  await repository.apply();
  await repository.run('odd');
  expect(await repository.problems()).toEqual(matching(/Needed scale 40.*A possible cause: odd.w.n .* id = 3 .* types: { w.n: /s));
  await repository.commit(files('select typo from odd.w', { types: { 'w.n': 'decimal(38,9)' } }));
  const corrected = await repository.plan();
  expect(JSON.stringify(corrected.problems)).toMatch(/^(?!.*possible cause).*typo/);
  expect(JSON.stringify(corrected.stale)).toContain(JSON.stringify('task copy: its "input" or "output" changed'));

  await repository.commit(files('select id from odd.w'));
  await inSchema('odd', 'alter table w rename to v');
  expect(await repository.problems('warning')).toEqual(matching(/odd.w keeps its last rows.* still read by the task m of the job square$/));
  await repository.commit(files('select id from odd.v'));
  expect(await repository.problems('warning')).toEqual(matching(/odd.w keeps its last rows.* drop that copy$/));
});

it('a plan whose source is down or has no free slot says so, and holds up no correction', { timeout: 300_000 }, async () => {
  await inSchema('down', 'create table users (id int primary key, name text)');
  await inSchema('down', "insert into users values (1, 'Ann')");
  await setConnection('flaky', source.url, 1);
  const files = (last: string) =>
    job('down', {
      copy: mirrorOf('down', { connection: 'flaky' }),
      every: query('from down.users'),
      names: query(`select ${last} as name from every`),
      last: model('of_down', `select ${last === 'name' ? 'name' : 'nmae'} from (from names)`),
    });
  const repository = await repositoryOf(files('name'));
  await repository.apply();
  await repository.run('down');
  const holder = await start({ hold: { run: { command: ['sleep', '600'] }, uses: ['flaky'], instances: 1 } });
  await expect
    .poll(async () => (await holder.query<{ tasks: { hold: { running: number } } }>('progress')).tasks.hold.running, { timeout: 30_000 })
    .toBe(1);
  expect(await repository.problems('unchecked')).toEqual(matching(/columns of flaky are not known.*no answer within 30 s/));
  await holder.cancel();

  await setConnection('flaky', source.url.replace(/\/\w+(\?|$)/, '/missing$1'));
  await repository.commit(files('full_name'));
  expect(await repository.plan()).toMatchObject({
    code: 0,
    problems: expect.arrayContaining([
      expect.objectContaining({
        level: 'unchecked',
        message: expect.stringMatching(/columns of flaky are not known.*"missing" does not exist/),
      }),
      expect.objectContaining({ level: 'warning', message: expect.stringMatching(/unless the source of down.users has other columns/) }),
    ]),
  });
  // No column of the source could correct a name that an earlier model has chosen.
  await repository.commit(files('upper(name)'));
  expect(await repository.problems()).toEqual(matching(/Referenced column "nmae" not found/));
});

it('a trial shows the effect of the edit alone, whether the source or the copy has moved on', async () => {
  await inSchema(
    'drift',
    "create table sales (id int primary key, city text, n int); insert into sales values (1, 'Ulm', 10), (2, 'Bern', 7)",
  );
  const totals = (table: string, filter: string) =>
    query(`select city, sum(n)::int as total from drift.sales where ${filter} group by city`, {
      checks: { unique: ['city'] },
      output: [{ table, partition: { day: '{date}' } }, `/${table}`],
    });
  const files = (filter: string) => ({
    ...job('drift', { copy: mirrorOf('drift'), t: totals('beside', filter) }),
    ...job('apart', { t: totals('apart', filter) }),
    ...job('later', { t: model('later', 'select max(total) as most from apart') }),
  });
  const repository = await repositoryOf(files('true'));
  await repository.apply();
  await repository.run('drift', 'apart', 'later');
  await inSchema('drift', "insert into sales values (3, 'Ulm', 5)");
  await repository.run('drift');
  await inSchema('drift', "insert into sales values (4, 'Ulm', 100)");
  const names = ['beside', '/beside', 'apart', '/apart', 'later'];
  const rowsOf = ({ diff }: PlanView) =>
    Object.fromEntries(diff!.outputs.map(({ name, rows }) => [name, Object.values(rows!).flatMap(({ examples }) => examples)]));

  await repository.commit(files('n > 0'));
  const same = await repository.plan('--try');
  expect(rowsOf(same)).toEqual(Object.fromEntries(names.map((name) => [name, []])));
  expect(same.diff!.notes).toEqual([]);
  await repository.commit(files('id > 1'));
  const edit = ['city = Ulm, total = 15 → 5'];
  expect(rowsOf(await repository.plan('--try'))).toEqual({
    ...Object.fromEntries(names.map((name) => [name, edit])),
    later: ['most = 7', 'most = 15'],
  });
  await repository.commit(files('false'));
  expect(changesOf(await repository.plan('--try'))).toMatchObject({ apart: '2 rows removed' });
});
