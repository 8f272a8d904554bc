import { rm } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { findSchedule } from '../../../infra/temporal/job-schedules.ts';
import { newId } from '../../../services/base/ids.ts';
import { SENT_PROGRAMS_DIRECTORY } from '../../../services/fuxi/contract.ts';
import type { Lineage } from '../../../services/lineage/contract.ts';
import { entriesOf } from '../../../services/pangu/client/entries-of.ts';
import type { TestCluster } from '../../helpers/cluster.ts';
import { openCluster, resultOf } from '../../helpers/cluster.ts';
import { newTestDirectory } from '../../helpers/cluster-directories.ts';
import { git } from '../../helpers/git.ts';
import { jobCommand } from '../../helpers/job-command.ts';
import { Page } from '../../helpers/page.ts';
import { DAILY, daysAgo, type Files, newRepository } from '../../helpers/repositories.ts';
import { query, shortJobs } from '../../helpers/short-jobs.ts';

let test: TestCluster;
beforeAll(async () => {
  test = await openCluster({ nodes: 1, cpuPerNode: 4, memoryMiBPerNode: 4096, dir: join(await newTestDirectory(), '.feitian') });
});
afterAll(() => test?.stop());

const { sql, put } = shortJobs(() => test);
const { job: jobVerb, local } = jobCommand(() => test);
const repositoryOf = (files: Files) => newRepository(test.dir, { FEITIAN_DIR: test.dir }, files);
const job = (name: string, tasks: object, more = {}) => ({ [`jobs/${name}.yaml`]: { name, schedule: DAILY, tasks, ...more } });
const load = (table: string, text: string, more = {}) => ({ t: query(text, { output: { table, ...more } }) });
const scheduleOf = (name: string) => findSchedule(test.temporal, name);
const DAY = daysAgo(2);
const runDay = async (name: string, date = DAY) =>
  resultOf(await test.submit({ ...(await scheduleOf(name))!.document, date }, newId(name)));
const matching = (...patterns: RegExp[]) => patterns.map((pattern) => expect.stringMatching(pattern));

it('docs/repositories.md gives what it shows', { timeout: 600_000 }, async () => {
  const page = await Page.open('repositories.md', local('.'), (commands) => commands.replaceAll('0 2 * * *', DAILY.cron));
  await page.follow(['Two jobs', 'Find a mistake', 'Try a change', 'Apply it']);
});

it('a plan names all mistakes at once, with their lines, and an apply then changes nothing', async () => {
  const repository = await repositoryOf({
    'jobs/a.yaml': `name: a1\r\nschedule: { cron: ${DAILY.cron} }\r\nmodels: m\r\nafter:\r\n  jobs: [finanse, b1]\r\ntasks:\r\n  x: { run: { command: [env] }, secrets: [NO_KEY] }\r\n  y: { run: { sql: from input }, input: { connection: nowhere, table: t } }\r\n`,
    'jobs/m/base1.sql': '\uFEFFselect 1 as total',
    'jobs/m/deep/sums1.sql': '-- 合计\r\nselect\r\n  sum(totl)\r\nfrom base1;',
    'jobs/m/lost1.sql': 'select *\nfrom ordres',
    ...job('b1', load('base1', 'select 2 as total'), { after: { jobs: ['a1'] } }),
    ...job('c1', { t: query('select 1', { outptu: '/c' }) }),
    ...job('d1', load('d1', 'from e1')),
    ...job('e1', load('e1', 'from d1')),
    'jobs/f.yaml': 'name: [',
    ...job('valid1', load('valid1', 'select 1 as n')),
  });
  expect((await repository.problems()).sort()).toEqual(
    matching(
      /^jobs.a.yaml:4: .*cycle: a1 → b1 → a1/,
      /^jobs.a.yaml:5: .*no job finanse/,
      /^jobs.a.yaml:7: .*NO_KEY/,
      /^jobs.a.yaml:8: .*nowhere/,
      /^jobs.c1.yaml:11: .*outptu/,
      /^jobs.e1.yaml:9: .*d1.*cycle/,
      /^jobs.f.yaml.* not JSON or YAML/,
      /^jobs.m.base1.sql:1: .*b1 replaces base1 too/,
      /^jobs.m.deep.sums1.sql:3: .*totl/,
      /^jobs.m.lost1.sql:2: .*ordres/,
    ),
  );
  expect(await repository.answer('apply', repository.directory, '--yes')).toMatchObject({ code: 1, isApplied: false });
  expect((await jobVerb('apply', join(repository.directory, 'jobs'))).code).toBe(2);
  expect(await scheduleOf('valid1')).toBeUndefined();
  expect((await jobVerb('plan', join(repository.directory, 'jobs/a.yaml'))).stdout).toMatch(/finanse.*totl/s);
});

it('a plan refuses a text that is not one query, and a job that would remove the rows which another appends', async () => {
  const repository = await repositoryOf({
    ...job('texts', {}, { models: 'm' }),
    'jobs/m/two.sql': 'select 1; select 2',
    'jobs/m/none.sql': '-- later',
    'jobs/m/events2.sql': 'select 1 as id',
    'jobs/m/people2.sql': 'select 1 as id',
    ...job('feed', load('events2', 'select 2 as id', { append: true })),
    ...job('merger', load('people2', 'select 2 as id', { key: ['id'] })),
    ...job('invalid', { t: query('') }),
  });
  const { problems } = await repository.plan();
  expect(problems.map(({ level, file, message }) => `${level} ${basename(file!)} ${message}`).sort()).toEqual(
    matching(
      /^error events2.sql .*removes the rows that the job feed appends/,
      /^error invalid.yaml/,
      /^error none.sql .*one query/,
      /^error two.sql .*one query/,
      /^unchecked invalid.yaml .*once its mistakes are corrected/,
      /^unchecked /,
      /^warning people2.sql .*removes the rows that the job merger merges/,
    ),
  );
});

it('a clone or an archive without its submodules is refused, and removes no job', async () => {
  const shared = await repositoryOf(job('shared', load('shared', 'select 1 as n')));
  const repository = await repositoryOf({
    'feitian.yaml': { name: 'modules', jobs: ['jobs/**/jobs/*.yaml', 'jobs/*.yaml'] },
    ...job('own', load('own', 'select 1 as n')),
  });
  git(repository.directory, 'submodule', 'add', shared.directory, 'jobs/größe 1');
  await repository.commit({});
  await repository.apply();
  const refused = await repository.answer('apply', await repository.clone(), '--yes');
  expect(refused).toMatchObject({ code: 1, isApplied: false });
  expect(refused.problems).toContainEqual(
    expect.objectContaining({ level: 'error', message: expect.stringContaining('submodule update') }),
  );
  const unpacked = await repository.clone();
  await rm(join(unpacked, '.git'), { recursive: true });
  const ofArchive = await repository.answer('apply', unpacked, '--yes', '--force');
  expect(ofArchive).toMatchObject({ code: 1, isApplied: false });
  expect(ofArchive.problems).toContainEqual(expect.objectContaining({ level: 'error', message: expect.stringContaining('git archive') }));
  expect(await scheduleOf('shared')).toBeDefined();
  expect((await repository.answer('apply', await repository.clone('--recurse-submodules'), '--yes')).code).toBe(0);
});

it('a plan warns of a file that would be sent as a pointer of Git LFS, and an apply does so once', async () => {
  const repository = await repositoryOf({
    ...job('weights', { t: { run: { command: ['cat', 'model.bin'] } } }, { project: '..' }),
    'model.bin': `version https://git-lfs.github.com/spec/v1\noid sha256:${'0'.repeat(64)}\nsize 12345\n`,
  });
  expect(await repository.problems('warning')).toEqual(matching(/pointer of Git LFS.*model.bin/));
  const applied = await repository.apply();
  expect(JSON.stringify(applied).match(/pointer of Git LFS/g)).toHaveLength(1);
});

it('a new file of the project changes no job of queries, and only --repair lists its stale days', async () => {
  const tasks = load('plain', "from '/plain/{date}.csv'");
  const repository = await repositoryOf(job('plain', tasks, { project: '..' }));
  await put(`/plain/${DAY}.csv`, 'n\n1\n');
  await repository.apply();
  await runDay('plain');
  await Promise.all([repository.commit({ 'README.md': '# Plain' }), put(`/plain/${DAY}.csv`, 'n\n2\n')]);
  expect(await repository.plan()).toMatchObject({ jobs: [{ kind: 'saved' }], stale: [] });
  expect((await repository.plan('--repair')).stale).toMatchObject([{ periods: [DAY] }]);
});

it('a dropped column breaks the views and schedules that read it, also through other tables', async () => {
  const repository = await repositoryOf(job('wide', load('wide', 'select 1 as id, 2 as extra')));
  await repository.apply();
  await runDay('wide');
  await sql('create view all_wide as from wide');
  await sql('create view extras as select extra from all_wide');
  const outside = await repositoryOf({
    ...job('passes', load('passed', 'from all_wide')),
    ...job('sums', load('summed', 'select sum(extra) as n from passed')),
    ...job('ids', load('ids', 'select id from wide')),
  });
  await outside.apply();
  await repository.commit(job('wide', load('wide', 'select 1 as id')));
  expect(await repository.problems()).toEqual(matching(/of wide break the job sums: .*extra/, /of wide break the view extras/));
  expect((await repository.plan()).columns).toEqual([{ table: 'wide', job: 'wide', columns: [{ name: 'extra', before: 'INTEGER' }] }]);
});

it('the published columns of a program count until it changes, which a plan sees without uploading it', async () => {
  const script = { t: { run: { command: ['sh', 'rows.sh'], stdout: 'csv' }, cache: true, output: { table: 'scripted' } } };
  const repository = await repositoryOf({ ...job('script', script), 'jobs/rows.sh': 'echo a; echo 1' });
  await repository.apply();
  await runDay('script');
  await repository.commit(job('reader', load('read_b', 'select b from scripted')));
  expect(await repository.problems()).toEqual(matching(/"b" not found/));
  await repository.commit({ 'jobs/rows.sh': 'echo b; echo 1' });
  const uploads = async () => (await entriesOf(test.pangu, SENT_PROGRAMS_DIRECTORY)).length;
  const before = await uploads();
  expect(await repository.plan()).toMatchObject({ code: 0, stale: [{ periods: [DAY], reasons: ['task t: rows.sh changed'] }] });
  expect(await uploads()).toBe(before);
  await repository.apply();
  expect((await repository.apply()).isApplied).toBe(false);
});

it('each trial reads the tables and files of the earlier ones, and a repair then gives the same rows', async () => {
  const first = (n: number) =>
    job('first', {
      t: query(`select ${n} as n`, { output: [{ table: 'tried', partition: { day: '{date}' } }, '/tried/{date}'] }),
      tree: { run: { command: ['sh', '-c', `echo ${n} > $FEITIAN_OUT/n.txt`] }, cache: true, output: { files: '/tree/{date}' } },
    });
  const second = job(
    'second',
    {
      file: {
        run: { command: ['sh', '-c', 'echo n; cat $FEITIAN_INPUT_TREE/n.txt'], stdout: 'csv' },
        cache: true,
        inputs: { tree: { files: '/tree/{date}' } },
      },
      t: query("select 1 as id, a.n as a, b.n as b, file.n as c from tried a, '/tried/{date}/*.parquet' b, file where a.day = '{date}'", {
        checks: { unique: ['id'] },
        output: { table: 'joined', partition: { day: '{date}' } },
      }),
    },
    { after: { jobs: ['first'] } },
  );
  const repository = await repositoryOf({ ...first(1), ...second });
  await repository.apply();
  for (const name of ['first', 'second']) await runDay(name);
  await repository.commit(first(2));
  const { trials, diff } = await repository.plan('--try');
  expect(trials).toMatchObject([{ outcome: 'succeeded' }, { outcome: 'succeeded' }]);
  expect(diff!.outputs.find(({ name }) => name === 'joined')!.rows!.changed.examples).toEqual(['id = 1, a = 1 → 2, b = 1 → 2, c = 1 → 2']);
  expect((await jobVerb('promote', trials![1]!.id!)).stderr).toContain('has read other trials');
  expect(await sql('select (a + b + c)::int from joined')).toEqual([[3]]);
  await repository.apply('--repair');
  expect(await sql('select (a + b + c)::int from joined')).toEqual([[6]]);
});

it('a plan and its trial say that a corrected merge keeps rows, and one command rebuilds the table', async () => {
  await put('/refunds.csv', 'id,amount\n1,10\n2,-4\n');
  const model = (filter: string) => ({ 'jobs/refunds/paid.sql': `from '/refunds.csv' where ${filter}` });
  const repository = await repositoryOf({
    ...job('refunds', { paid: { output: { key: ['id'] } } }, { models: 'refunds' }),
    ...model('true'),
  });
  await repository.apply();
  await runDay('refunds');
  await repository.commit(model('amount > 0'));
  const plan = JSON.stringify(await repository.plan('--try'));
  expect(plan).toContain('it merges into paid, so any rows');
  expect(plan).toContain('paid keeps up to 1 row');

  const stateOf = async () => (await repository.answer('lineage', 'paid')).records[0].freshness;
  await repository.apply('--repair');
  expect(await stateOf()).toBe('unknown');
  expect((await jobVerb('submit', join(repository.directory, 'jobs/refunds.yaml'), '--rebuild', 'paid', '--wait')).code).toBe(0);
  expect([await sql('select id::int from paid'), await stateOf()]).toEqual([[[1]], 'fresh']);
});

it('an apply adopts schedules, keeps pauses, removes only its own, and refuses an older commit', async () => {
  const tasks = { t: { run: { command: ['true'] } } };
  const repository = await repositoryOf({
    ...job('kept', tasks, { project: '..' }),
    ...job('dropped', tasks),
    'foreign.yaml': { name: 'foreign', schedule: DAILY, tasks },
  });
  await jobVerb('apply', ...['jobs/kept.yaml', 'foreign.yaml'].map((path) => join(repository.directory, path)));
  await jobVerb('schedules', 'pause', 'kept');
  expect((await repository.apply()).jobs.map(({ kind }) => kind)).toEqual(['new', 'adopted']);
  expect(await (await repositoryOf(job('kept', tasks))).problems()).toEqual(matching(/belongs to the repository/));
  const older = await repository.clone();
  const commit = await repository.commit({ 'jobs/dropped.yaml': null });
  const applyOf = (directory: string, ...flags: string[]) => repository.answer('apply', directory, '--yes', ...flags);
  const both = await Promise.all([applyOf(await repository.clone('--depth=1')), applyOf(repository.directory)]);
  expect(both.map(({ code, isApplied }) => `${code} ${isApplied}`).sort()).toEqual(['0 false', '0 true']);
  expect(await Promise.all(['kept', 'dropped', 'foreign'].map(async (name) => (await scheduleOf(name))?.described.state.paused))).toEqual([
    true,
    undefined,
    false,
  ]);
  expect((await jobVerb('schedules', 'run', 'kept', '--wait')).stdout).toContain(commit.slice(0, 10));
  expect(await applyOf(older)).toMatchObject({
    code: 1,
    problems: expect.arrayContaining([expect.objectContaining({ message: expect.stringContaining('older') })]),
  });
  expect(await applyOf(older, '--force')).toMatchObject({ code: 0, isApplied: true });
  await repository.commit({ 'jobs/kept.yaml': null });
  expect(await repository.problems()).toEqual(matching(/^feitian.yaml:4: .*matches no file/));
});

it('a renamed job keeps its cursor, its kept outputs, and the day of a run that is open meanwhile', async () => {
  const tasks = {
    ...load('fixed', 'select 1 as n'),
    next: { run: { typescript: 'next.mjs#next' }, cursor: true, output: { table: 'counted', append: true } },
  };
  const after = { files: ['/go/{date}'] };
  const repository = await repositoryOf({
    ...job('counter', tasks, { after }),
    'jobs/next.mjs': 'export const next = ({ cursor }) => ({ rows: [{ n: (cursor ?? 0) + 1 }], cursor: (cursor ?? 0) + 1 });',
  });
  await repository.apply();
  for (const ago of [3, 1]) await put(`/go/${daysAgo(ago)}`, '');
  await runDay('counter', daysAgo(3));
  const open = runDay('counter');
  await repository.commit({ 'jobs/counter.yaml': null, ...job('tally', tasks, { after }) });
  expect(await repository.problems()).toEqual(matching(/appended twice; write "renamedFrom: \[counter\]"/));
  await repository.commit(job('tally', tasks, { after, renamedFrom: 'counter' }));
  await repository.apply();
  await Promise.all([put(`/go/${DAY}`, ''), open]);
  expect((await jobVerb('submit', join(repository.directory, 'jobs/tally.yaml'), '--date', daysAgo(1), '--wait')).stdout).toMatch(
    /t: skipped/,
  );
  expect(await sql('select n::int from counted order by n')).toEqual([[1], [2], [3]]);
  await expect
    .poll(async () => (await repository.answer('job', 'days', 'tally', '--to', DAY)).periods, { timeout: 60_000 })
    .toMatchObject([{ state: 'done' }, { state: 'done' }]);
  await repository.commit(job('tally', tasks, { renamedFrom: 'counter', parameters: { region: 'eu' } }));
  expect(await repository.problems()).toEqual(matching(/would get a new cursor/));
  await repository.commit(job('tally', tasks, { after }));
  expect(await repository.problems()).toEqual(matching(/write "renamedFrom: \[counter\]"/));
  await repository.commit({ ...job('tally', tasks, { renamedFrom: 'counter' }), ...job('counter', load('other', 'select 1 as n')) });
  expect(await repository.problems()).toEqual(matching(/both have or had the name counter/));
});

it('job apply refuses to book a payment under two names, and renames with renamedFrom', async () => {
  const { saved } = jobCommand(() => test);
  const document = { schedule: { onChange: ['/paid/{date}.csv'] }, tasks: load('booked', "from '/paid/{date}.csv'", { append: true }) };
  const total = () => sql('select sum(amount)::int from booked').catch(() => []);
  await put(`/paid/${DAY}.csv`, 'amount\n10\n');
  await jobVerb('apply', await saved({ name: 'books', ...document }));
  await expect.poll(total, { timeout: 60_000 }).toEqual([[10]]);
  expect(await jobVerb('apply', await saved({ name: 'ledger', ...document }))).toMatchObject({
    code: 2,
    stderr: expect.stringContaining('[books]'),
  });
  expect((await jobVerb('apply', await saved({ name: 'ledger', renamedFrom: 'books', ...document }))).code).toBe(0);
  await put(`/paid/${daysAgo(1)}.csv`, 'amount\n1\n');
  await expect.poll(total, { timeout: 60_000 }).toEqual([[11]]);
  expect(await scheduleOf('books')).toBeUndefined();
});

it('--select reads the other models as published, and lineage goes from table to table', async () => {
  await sql('create schema mart');
  const repository = await repositoryOf({
    ...job('mart', { top: { description: 'The sum' } }, { models: { directory: 'm', schema: 'mart' } }),
    ...{
      'jobs/m/low.sql': 'select 1 as n',
      'jobs/m/mid.sql': 'select n * 10 as n from low',
      'jobs/m/top.sql': 'select n + 1 as n from mart.mid',
    },
  });
  const select = async (selector: string, date = DAY) =>
    expect(
      await jobVerb('submit', join(repository.directory, 'jobs/mart.yaml'), '--select', selector, '--date', date, '--wait'),
    ).toMatchObject({ code: 0 });
  const states = async () => {
    const { upstream, records, downstream }: Lineage = await repository.answer('lineage', 'mart.mid');
    return [...upstream, ...records, ...downstream].map(({ output, freshness }) => `${output.location} ${freshness}`);
  };
  await repository.apply();
  await runDay('mart');
  expect((await repository.answer('lineage', 'mart.top')).records).toMatchObject([
    { description: 'The sum', madeFrom: [{ location: 'mart.mid' }] },
  ]);
  await repository.commit({ 'jobs/m/mid.sql': 'select n * 20 as n from low' });
  await select('mid');
  expect(await states()).toEqual(['mart.low fresh', 'mart.mid stale', 'mart.top stale']);
  await repository.apply();
  await repository.commit({ 'jobs/m/low.sql': 'select 7 as n' });
  await select('mid+', daysAgo(1));
  expect(await sql('from mart.top')).toEqual([[21]]);
  expect(await states()).toEqual(['mart.low fresh', 'mart.mid fresh', 'mart.top fresh']);
  expect((await repository.answer('job', 'days', 'mart', '--to', daysAgo(1))).periods).toMatchObject([
    { state: 'done' },
    { state: 'missing' },
  ]);
});

it('the next repair takes up the days that a repair has failed', async () => {
  const fees = (text: string) => job('fees', load('fees', text, { partition: { day: '{date}' } }));
  const repository = await repositoryOf(fees('select 1 as n'));
  await repository.apply();
  await runDay('fees');
  await repository.commit({
    ...fees("select n from rates where day = '{date}'"),
    ...job('rates', load('rates', 'select 2 as n', { partition: { day: '{date}' } })),
  });
  expect(await repository.problems('warning')).toEqual(matching(/needs the new job rates/));
  expect((await repository.answer('apply', repository.directory, '--yes', '--repair')).code).toBe(1);
  await runDay('rates');
  expect((await repository.apply('--repair')).stale).toMatchObject([{ failed: [DAY] }]);
  expect(await sql('select n from fees')).toEqual([[2]]);
});

it('a job that is removed and comes back under another name must say whether it is the same, each time', async () => {
  const appends = (name: string, more = {}) => ({
    'jobs/a.yaml': { name, schedule: DAILY, tasks: load('entries', 'select 1 as n', { append: true }), ...more },
  });
  const repository = await repositoryOf(appends('entry2', { renamedFrom: 'entry1' }));
  await repository.apply();
  await runDay('entry2');
  await jobVerb('schedules', 'remove', 'entry2');
  await repository.commit(appends('entry3'));
  expect(await repository.problems()).toEqual(matching(/renamedFrom: \[entry1\]/));
  await repository.commit(appends('entry3', { renamedFrom: 'entry1' }));
  expect(await repository.problems()).toEqual(matching(/renamedFrom: \[entry1, entry2\]/));
  await repository.commit(appends('entry3', { renamedFrom: [] }));
  await repository.apply();
  await repository.commit(appends('entry4', { renamedFrom: [] }));
  expect(await repository.problems()).toEqual(matching(/renamedFrom: \[entry3\]/));
});

it('a plan warns of the keys that a change would pay for', async () => {
  await put('/asked.csv', 'id\n1\n2\n3\n');
  const ask = { run: { typescript: 'ask.mjs#ask' }, batches: 2, cache: { by: ['id'] } };
  const tasks = { direct: { ...ask, input: '/asked.csv' }, rows: query("from '/asked.csv'"), later: { ...ask, input: 'rows' } };
  const code = (text: string) => ({ 'jobs/ask.mjs': `export const ask = (rows) => rows; ${text}` });
  const repository = await repositoryOf({ ...job('asking', tasks), ...code('') });
  await repository.apply();
  await runDay('asking');
  await repository.commit(job('asking', { ...tasks, direct: { ...tasks.direct, batches: 1 } }));
  expect(await repository.problems('warning')).toEqual([]);
  await repository.commit(code('// edited'));
  expect(await repository.problems('warning')).toEqual(
    matching(/3 of 3 keys would run, because .*ask.mjs changed/, /all keys would run \(3 in the last run\), because .*ask.mjs changed/),
  );
});

it('a plan names the inputs that run a query with a key whole', async () => {
  await sql('create table visits as select 1 as site');
  await sql('create table sites as select 1 as id');
  const keyed = (select: string) => job('visiting', { counted: query(`select ${select} from visits`, { cache: { by: ['site'] } }) });
  const repository = await repositoryOf(keyed('site'));
  expect(await repository.problems('warning')).toEqual([]);
  await repository.commit(keyed('site, (select count(*) from sites) as sites'));
  expect(await repository.problems('warning')).toEqual(matching(/a change in the table sites runs the whole query/));
  await repository.commit(keyed('site, count(*) over () as visits'));
  expect(await repository.problems('warning')).toEqual(matching(/"cache.by" has no effect/));
  await repository.commit(keyed('1 as other'));
  expect(await repository.problems()).toEqual(matching(/its result has no column "site"/));
});
