import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { packJobs } from '../../../infra/cli/repository/pack-jobs.ts';
import { applySchedule, findSchedule } from '../../../infra/temporal/job-schedules.ts';
import { startWorkflow } from '../../../infra/temporal/start-workflow.ts';
import { newId } from '../../../services/base/ids.ts';
import { secretsClient } from '../../../services/secrets/client.ts';
import { failureOf } from '../../helpers/cluster.ts';
import { eventually } from '../../helpers/eventually.ts';
import { startOutsideDatabase } from '../../helpers/outside-databases.ts';
import { DAILY, daysAgo, newRepository } from '../../helpers/repositories.ts';
import type { SecureCluster } from '../../helpers/secure-cluster.ts';
import { openSecureCluster } from '../../helpers/secure-cluster.ts';
import { query, shortJobs } from '../../helpers/short-jobs.ts';
import { feitian } from '../../infra/feitian.ts';

let secure: SecureCluster;
beforeAll(async () => {
  secure = await openSecureCluster({ memoryMiBPerNode: 8_192 });
});
afterAll(() => secure?.stop());

const { sql } = shortJobs(() => secure);
const DAY = daysAgo(2);
const variablesOf = ({ variables }: { variables: Record<string, string> }) => ({ ...variables, FEITIAN_DIR: secure.dir });
const asAdmin = async (...args: string[]) => JSON.parse((await feitian([...args, '--json', '--dir', secure.dir])).stdout);
const job = (name: string, text: string, table: string) => ({ name, schedule: DAILY, tasks: { t: query(text, { output: { table } }) } });
const pipeline = (n: number) => `import { sql } from 'feitian/pipeline';
export const config = { schedule: ${JSON.stringify(DAILY)} };
export async function flow() { await sql\`select ${n} as n\`.publish({ table: 'sales.flowed' }); }`;

it('a member plans, tries, applies and repairs jobs and pipelines, and a key for plans only plans', { timeout: 600_000 }, async () => {
  const repository = await newRepository(secure.dir, variablesOf(secure.ann), {
    'feitian.yaml': { name: 'shop', jobs: 'jobs', pipelines: ['flows/*.ts'] },
    'jobs/shop.yaml': { name: 'shop', project: '.', schedule: DAILY, models: { directory: '.', schema: 'sales' } },
    'jobs/orders.sql': 'select 1 as n',
    'flows/flow.ts': pipeline(1),
  });
  await repository.apply();
  for (const name of ['shop', 'flow'])
    expect(await repository.answer('job', 'backfill', name, '--from', DAY, '--to', DAY, '--wait')).toMatchObject({ code: 0 });
  expect(await repository.answer('apply', await repository.clone(), '--yes')).toMatchObject({ code: 0, isApplied: false });
  await repository.commit({ 'jobs/orders.sql': 'select 2 as n', 'flows/flow.ts': pipeline(2) });
  const { trials, jobs, stale } = await repository.plan('--try');
  expect(trials).toMatchObject([
    { job: 'flow', outcome: 'not tried' },
    { job: 'shop', outcome: 'succeeded' },
  ]);
  expect(stale).toMatchObject([{ outputs: ['sales.orders'] }, { outputs: ['sales.flowed'], periods: [DAY] }]);

  const { file } = await asAdmin('key', 'create', 'planner');
  await asAdmin('key', 'grant', 'planner', 'zhongkui://local/plans/sales:run');
  const asPlanner = (...args: string[]) => feitian(args, { FEITIAN_DIR: secure.dir, FEITIAN_IDENTITY: file });
  expect(JSON.parse((await asPlanner('plan', repository.directory, '--json')).stdout)).toMatchObject({ jobs, stale });
  for (const args of [
    ['plan', repository.directory, '--try'],
    ['apply', repository.directory, '--yes'],
    ['sql', '-e', 'from sales.orders'],
  ])
    expect(await asPlanner(...args)).toMatchObject({ code: 1, stderr: expect.stringMatching(/PermissionDenied|may not/) });

  await repository.apply('--repair');
  expect(await sql('select orders.n + flowed.n from sales.orders, sales.flowed')).toEqual([[4]]);
});

it("a member's plan asks the source of a mirror, and a key for plans reaches none", { timeout: 300_000 }, async () => {
  const source = await startOutsideDatabase('postgres');
  onTestFinished(() => source.stop());
  await source.query("create table users (id int primary key, name text, n numeric); insert into users values (1, 'Ann', 1 / 1.19)");
  await secretsClient(secure.kuafu, 'local').setConnection({ group: 'sales', name: 'app', url: source.url });
  const copy = { input: { connection: 'app', tables: 'users' }, output: { schema: 'sales' } };
  const files = (column: string) => ({
    'jobs/a.yaml': {
      name: 'app',
      schedule: DAILY,
      tasks: { copy, t: query(`select ${column} from sales.users`, { output: { table: 'sales.names' } }) },
    },
  });
  const repository = await newRepository(secure.dir, variablesOf(secure.ann), files('name'));
  await repository.apply();
  await repository.answer('job', 'schedules', 'run', 'app', '--wait');
  await repository.commit(files('n * n as n'));
  expect(await repository.problems()).toEqual([expect.stringContaining('the row with id = 1 has 0.84')]);
  await source.query('alter table users rename name to full_name');
  await repository.commit(files('full_name'));
  expect(await repository.plan('--try')).toMatchObject({ code: 0, problems: [] });

  for (const [name, right] of [
    ['of-team', 'plans/sales'],
    ['of-all', 'plans'],
  ] as const) {
    const { file } = await asAdmin('key', 'create', name);
    await asAdmin('key', 'grant', name, `zhongkui://local/${right}:run`);
    await repository.commit({ 'feitian.yaml': { name: repository.name, jobs: 'jobs', quotaGroup: 'sales' } });
    const { code, stdout } = await feitian(['plan', repository.directory], { FEITIAN_DIR: secure.dir, FEITIAN_IDENTITY: file });
    expect(stdout).toMatch(/unless the source of sales.users has other columns.*this key may not run the job, so it reaches no source/s);
    expect(stdout).toContain('a value that this key may not read');
    expect(stdout).not.toContain('0.84');
    expect(code).toBe(0);
  }
  await repository.apply();
});

it('only a key that may write the whole schema creates that of its models', async () => {
  const { temporal } = await secure.addMember('mia', 'sales');
  const start = () =>
    startWorkflow(temporal, 'fuxiJob', newId('models'), {
      ...{ name: 'models', quotaGroup: 'sales', models: { schema: 'marts' } },
      tasks: { t: query('select 1 as n', { output: { table: 'marts.t' } }) },
    });
  await asAdmin('key', 'grant', 'mia', '--team', 'sales', 'odps://local/tables/marts.t:write');
  expect((await failureOf(await eventually(start))).message).toContain('needs the right odps://local/schemas/marts:write');
  await asAdmin('key', 'grant', 'mia', '--team', 'sales', 'odps://local/schemas/marts:write');
  await eventually(async () => (await start()).result());
  expect(await sql('from marts.t')).toEqual([[1]]);
});

it('a plan reveals nothing of another team, and an apply leaves its repository of the same name alone', async () => {
  await sql('create table ads.budget as select 1 as hush');
  const files = (document: object) => ({ 'feitian.yaml': { name: 'same', jobs: ['job.json'] }, 'job.json': document });
  const ofBob = await newRepository(secure.dir, variablesOf(secure.bob), files(job('campaign', 'from ads.budget', 'ads.spent')));
  const ofAnn = await newRepository(
    secure.dir,
    variablesOf(secure.ann),
    files(job('shared', 'select 1 as id, 2 as extra', 'sales.shared')),
  );
  for (const each of [ofBob, ofAnn]) await each.apply();
  await ofAnn.answer('job', 'schedules', 'run', 'shared', '--wait');
  await sql('create view ads.hush_view as select extra from sales.shared, ads.budget');
  await applySchedule(secure.temporal, { ...job('hush-job', 'select extra from sales.shared', 'ads.hush_table'), quotaGroup: 'ads' });
  for (const [document, ...problems] of [
    [job('shared', 'select 1 as id', 'sales.shared'), /break a job that you may not see$/, /break a view that you may not read$/],
    [job('shared', 'select hus from ads.budget', 'sales.shared'), /needs the right/],
    [job('campaign', 'select 1 as n', 'sales.other'), /a schedule that you may not see/],
  ] as const) {
    await ofAnn.commit(files(document));
    expect(await ofAnn.problems()).toEqual(problems.map((pattern) => expect.stringMatching(pattern)));
    expect(JSON.stringify(await ofAnn.plan())).not.toContain('hush');
  }
  expect((await ofBob.apply()).isApplied).toBe(false);
});

it('the workflow itself refuses a job beyond the rights of its caller', async () => {
  const packed = packJobs({ jobs: [{ document: job('beyond', 'select 1 as n', 'ads.beyond'), source: { directory: '/' } }], uploads: {} });
  const start = (type: string, more = {}) => startWorkflow(secure.ann.temporal, type, newId('by-hand'), { packed, ...more });
  const { state } = await (await start('fuxiApplyPlan')).result();
  expect(await failureOf(await start('fuxiApply', { state }))).toMatchObject({ cause: { type: 'PermissionDenied' } });
  expect(await findSchedule(secure.temporal, 'beyond')).toBeUndefined();
});

it('a schedule runs with the key that has applied it, and another member takes it over', async () => {
  const leaver = await secure.addMember('lea', 'sales');
  const repository = await newRepository(secure.dir, variablesOf(leaver), {
    'jobs/a.yaml': job('left', 'select 1 as n', 'sales.left_behind'),
  });
  await repository.apply();
  await asAdmin('key', 'revoke', 'lea');
  await expect.poll(async () => (await findSchedule(secure.temporal, 'left'))!.described.state.paused, { timeout: 60_000 }).toBe(true);
  for (const args of [
    ['apply', repository.directory, '--yes'],
    ['job', 'schedules', 'resume', 'left'],
    ['job', 'schedules', 'run', 'left', '--wait'],
  ])
    expect(await feitian(args, variablesOf(secure.ann))).toMatchObject({ code: 0 });
});
