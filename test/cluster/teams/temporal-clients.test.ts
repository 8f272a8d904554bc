/** What the command does, from a plain Temporal client of a team's member. */
import { execFile } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { WorkflowHandle } from '@temporalio/client';
import { RawValue } from '@temporalio/common';
import { fuxiJob } from 'feitian/client';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { STATUS } from '../../../infra/errors.ts';
import { findSchedule } from '../../../infra/temporal/job-schedules.ts';
import { newId } from '../../../services/base/ids.ts';
import type { AttemptList, JobProgress } from '../../../services/fuxi/progress-contract.ts';
import { shennongService } from '../../../services/shennong/contract.ts';
import { failureOf } from '../../helpers/cluster.ts';
import { eventually } from '../../helpers/eventually.ts';
import { DAILY, daysAgo, newRepository } from '../../helpers/repositories.ts';
import { type Member, openSecureCluster, type SecureCluster } from '../../helpers/secure-cluster.ts';
import { query, shortJobs } from '../../helpers/short-jobs.ts';
import { hasBrowser, WebUi } from '../../helpers/web-ui.ts';
import { schemaErrors, WORKFLOW_SCHEMAS } from '../../helpers/workflow-schemas.ts';

let secure: SecureCluster;
beforeAll(async () => {
  secure = await openSecureCluster({ memoryMiBPerNode: 8_192 });
});
afterAll(() => secure?.stop());

const { sql } = shortJobs(() => secure);
const start = ({ temporal }: Member, type: string, input: unknown, workflowId = newId('client')) =>
  temporal.workflow.start(type, { taskQueue: 'feitian', workflowId, args: [input] });
const execute = async (...args: Parameters<typeof start>) => (await start(...args)).result();
const refusalOf = async (...args: Parameters<typeof start>) => failureOf(await start(...args));
const job = (name: string, text: string, table: string) => ({ name, schedule: DAILY, tasks: { t: query(text, { output: { table } }) } });
const answerOf = async (member: Member, ...args: string[]) => JSON.parse((await member.feitian(...args, '--json')).stdout);
const detailsOf = async (handle: WorkflowHandle) =>
  (await handle.query<{ currentDetails: string }>('__temporal_workflow_metadata')).currentDetails;
const DAY = daysAgo(2);
const scheduleOf = (name: string) => findSchedule(secure.temporal, name);

describe('fuxiApply', { timeout: 300_000 }, () => {
  const revision = (n: number) => ({ name: 'shop', commit: String(n).repeat(40), committedAtMs: n });
  const apply = (input: object) => [secure.ann, 'fuxiApply', input, 'apply-shop@sales'] as const;

  it('makes the schedules equal to a list of documents, and refuses mistakes and older commits', async () => {
    const orders = job('orders', 'select 1 as n', 'sales.orders');
    const totals = job('totals', 'select sum(n) as n from sales.orders', 'sales.totals');
    const first = { repository: revision(2), jobs: [orders, totals] };
    const { state, ...plan } = await execute(secure.ann, 'fuxiApplyPlan', first);
    expect(plan).toMatchObject({ jobs: [{ kind: 'new' }, { kind: 'new' }], problems: [] });
    expect(await scheduleOf('orders')).toBeUndefined();
    await execute(...apply({ ...first, state }));
    expect((await scheduleOf('orders'))?.document).toEqual({ ...orders, quotaGroup: 'sales', user: 'ann' });
    expect(await secure.ann.feitian('job', 'schedules', 'run', 'orders', '--wait')).toMatchObject({ code: 0 });
    expect(await sql('from sales.orders')).toEqual([[1]]);

    const next = { repository: revision(3), jobs: [orders] };
    for (const [input, type, message] of [
      [{ ...next, state }, 'PlanOutdated', 'have changed since the plan'],
      [{ ...next, repository: revision(1) }, 'InvalidJob', 'the cluster has shop at 2222222222'],
      [{ ...next, jobs: [job('orders', 'select 1 as m', 'sales.orders'), totals] }, 'InvalidJob', 'totals: '],
      [{ ...next, jobs: [orders, orders] }, 'InvalidJob', 'an earlier job has this name too'],
      [{ ...next, jobs: [job('orders', 'select 1 as n', 'ads.orders')] }, 'PermissionDenied', 'you may not run this job'],
      [{ repository: revision(3) }, 'InvalidJob', 'jobs: must be a list of job documents'],
    ] as const)
      expect(await refusalOf(...apply(input))).toMatchObject({ type, message: expect.stringContaining(message) });
    expect(await scheduleOf('totals')).toBeDefined();

    const { jobs } = await execute(...apply({ ...next, repository: revision(1), force: true }));
    expect(jobs).toMatchObject([{ kind: 'saved' }, { job: 'totals', kind: 'removed' }]);
    expect(await scheduleOf('totals')).toBeUndefined();
  });

  it('records the schedules that it saves, and those that it refuses to the command', async () => {
    await execute(secure.ann, 'fuxiApply', { jobs: [job('audited', 'select 1 as n', 'sales.audited')] });
    const file = join(secure.dir, 'beyond.json');
    await writeFile(file, JSON.stringify(job('beyond', 'select 1 as n', 'ads.beyond')));
    expect(await secure.ann.feitian('job', 'apply', file)).toMatchObject({ code: 1, stderr: expect.stringContaining('PermissionDenied') });
    await eventually(async () => {
      const { stdout } = await secure.ann.feitian('audit');
      expect(stdout).toMatch(/Apply.*job-audited/);
      expect(stdout).toMatch(/refused.*Apply +schedule beyond/);
    });
  });

  it('keeps the numbers of a document as another language has written them', async () => {
    const document = { name: 'shares', schedule: DAILY, tasks: { t: { run: { command: ['true'] }, forEach: { share: ['ONE'] } } } };
    const data = Buffer.from(JSON.stringify({ jobs: [document] }).replace('"ONE"', '1.0'));
    await execute(secure.ann, 'fuxiApply', RawValue.fromPayload({ metadata: { encoding: Buffer.from('json/plain') }, data }));
    expect((await scheduleOf('shares'))?.document.tasks).toMatchObject({ t: { forEach: '{"share":[1.0]}' } });
  });

  it('without a repository, warns of a missing table, and refuses a job without a schedule', async () => {
    const early = job('early', 'from sales.comes_later', 'sales.early');
    const { notes } = await execute(secure.ann, 'fuxiApply', { jobs: [early] });
    expect(notes).toEqual([expect.stringMatching(/^warning: early: .*comes_later/)]);
    expect(await scheduleOf('early')).toBeDefined();
    const refusal = await refusalOf(secure.ann, 'fuxiApply', { jobs: [{ ...early, schedule: undefined }] });
    expect(refusal).toMatchObject({ type: 'InvalidJob', message: 'early: schedule: is missing' });
    expect(await refusalOf(secure.bob, 'fuxiApply', { jobs: [job('early', 'select 1', 'ads.early')] })).toMatchObject({
      type: 'PermissionDenied',
    });
  });
});

describe('fuxiTry', { timeout: 300_000 }, () => {
  const repository = { name: 'tried' };
  const sums = job('sums', 'select sum(n)::int as n from sales.sold', 'sales.sums');
  const withSold = (text: string) => ({ repository, jobs: [job('sold', text, 'sales.sold'), sums] });
  beforeAll(async () => {
    await execute(secure.ann, 'fuxiApply', withSold('select 1 as n'), 'apply-tried@sales');
    for (const name of ['sold', 'sums']) await secure.ann.feitian('job', 'schedules', 'run', name, '--wait');
  }, 120_000);

  it('compares a changed job and its reader with the applied code, and publishes nothing', async () => {
    const handle = await start(secure.ann, 'fuxiTry', withSold('select 2 as n'));
    const { trials, diff } = await handle.result();
    const succeeded = { outcome: 'succeeded', baseline: { outcome: 'succeeded' } };
    expect(trials).toMatchObject([
      { job: 'sold', ...succeeded },
      { job: 'sums', ...succeeded },
    ]);
    const rows = { added: { examples: ['n = 2'] }, removed: { count: 1 } };
    expect(diff.outputs).toMatchObject([
      { name: 'sales.sold', rows },
      { name: 'sales.sums', rows },
    ]);
    expect(await sql('select sold.n, sums.n from sales.sold, sales.sums')).toEqual([[1, 1]]);
    expect(await detailsOf(handle)).toContain('sums for');
  });

  it('tries nothing after a failed trial, or if there is a mistake', async () => {
    const { trials } = await execute(secure.ann, 'fuxiTry', withSold("select error('sold out')::int as n"));
    expect(trials).toMatchObject([
      { outcome: 'failed', reason: expect.stringContaining('sold out') },
      { outcome: 'not tried', reason: 'an earlier trial has failed' },
    ]);
    expect(await refusalOf(secure.ann, 'fuxiTry', withSold('select 1 as m'))).toMatchObject({ type: 'InvalidJob' });
    expect(await refusalOf(secure.bob, 'fuxiTry', withSold('select 2 as n'))).toMatchObject({ type: 'PermissionDenied' });
  });

  it('goes on when the command is killed', async () => {
    const [sold] = withSold('select 3 as n').jobs;
    const files = { 'feitian.yaml': { ...repository, jobs: 'jobs' }, 'jobs/sold.yaml': { ...sold }, 'jobs/sums.yaml': sums };
    const local = await newRepository(secure.dir, { ...secure.ann.variables, FEITIAN_DIR: secure.dir }, files);
    const command = local.start('plan', local.directory, '--try');
    await command.said(/runs the trials/);
    command.child.kill('SIGKILL');
    const [, id = ''] = /the workflow (\S+) runs/.exec((await command.ended).stderr) ?? [];
    const { trials } = await secure.ann.temporal.workflow.getHandle(id).result();
    expect(trials).toMatchObject([{ outcome: 'succeeded' }, { outcome: 'succeeded' }]);
  });
});

describe('fuxiStates', { timeout: 300_000 }, () => {
  const range = { from: daysAgo(3), to: DAY };
  const questions = { lineage: { location: 'sales.stock' }, days: { job: 'stock', ...range } };
  beforeAll(async () => {
    await sql('create table sales.shelves as select 1 as n');
    await execute(secure.ann, 'fuxiApply', { jobs: [job('stock', 'from sales.shelves', 'sales.stock')] });
    await secure.ann.feitian('job', 'backfill', 'stock', '--from', DAY, '--to', DAY, '--wait');
    await sql('insert into sales.shelves values (2)');
  }, 120_000);

  it('gives the answers of the command, and shows them as tables', async () => {
    const handle = await start(secure.ann, 'fuxiStates', questions);
    const answer = await handle.result();
    expect(answer.lineage.records).toMatchObject([{ job: 'stock', freshness: 'stale' }]);
    expect(answer).toEqual({
      // Shennong may find the table stale between the two answers.
      lineage: { ...(await answerOf(secure.ann, 'lineage', 'sales.stock')), status: expect.objectContaining({ name: 'sales.stock' }) },
      days: await answerOf(secure.ann, 'job', 'days', 'stock', '--from', range.from, '--to', range.to),
    });
    const details = await detailsOf(handle);
    expect(details).toContain('output       job    state\nsales.stock  stock  stale\n  sales.shelves changed');
    expect(details).toContain(`${DAY}  stale`);
  });

  it("gives the statuses that Shennong's own method gives, each to its team", async () => {
    const broken = job('broken', "select error('no ``` way')", 'sales.broken');
    await execute(secure.ann, 'fuxiApply', { jobs: [broken] });
    await secure.ann.feitian('job', 'schedules', 'run', 'broken', '--wait');
    const statuses = { jobs: ['stock', 'broken'], tables: ['sales.stock'] };
    const handle = await eventually(async () => {
      const asked = await start(secure.ann, 'fuxiStates', { statuses });
      const { jobs, tables } = (await asked.result()).statuses;
      expect(jobs).toMatchObject([{ name: 'broken', state: 'failing', cause: { kind: 'failed' } }, { name: 'stock' }]);
      expect(tables).toMatchObject([{ name: 'sales.stock', state: 'stale', rows: 1 }]);
      expect(await secure.kuafu.service(shennongService, 'nuwa://local/shennong/').statuses(statuses)).toMatchObject({ jobs, tables });
      return asked;
    }, 120_000);
    const details = await detailsOf(handle);
    expect(details).toMatch(/````\njob {5}state {4}since \(UTC\)\nbroken {2}failing {2}[\d-]+ [\d:]+\n {2}its run for .* has failed/);
    expect(details).toMatch(/\nsales.stock {2}stale {2}/);
    expect((await execute(secure.bob, 'fuxiStates', { statuses })).statuses).toMatchObject({ jobs: [], tables: [] });
    if (!hasBrowser) return;
    const ui = await WebUi.open(secure.cluster.info.temporal.ui ?? '');
    onTestFinished(() => ui.close());
    await ui.page.goto(secure.cluster.info.temporal.ui ?? '');
    await ui.logIn(secure.ann.apiKey);
    await ui.sees('Workflows');
    await ui.shows(handle.workflowId, 'User Metadata', /broken +failing/, 'no ``` way', 'ask for states');
  });

  it('tells nothing of another team, and only its own user sees the answer', async () => {
    for (const question of [{ lineage: questions.lineage }, { days: { job: 'stock', group: 'sales' } }])
      expect(await refusalOf(secure.bob, 'fuxiStates', question)).toMatchObject({ type: 'PermissionDenied' });
    expect(await refusalOf(secure.bob, 'fuxiStates', { days: { job: 'stock' } })).toMatchObject({ type: 'UnknownJob' });
    const handle = await start(secure.ann, 'fuxiStates', questions);
    await handle.result();
    for (const { temporal } of [secure.bob, await secure.addMember('amy', 'sales')])
      await expect(temporal.workflow.getHandle(handle.workflowId).fetchHistory()).rejects.toMatchObject({ code: STATUS.PermissionDenied });
  });

  it.each([
    [{}, 'InvalidRequest'],
    [{ lineage: { table: 'sales.stock' } }, 'InvalidRequest'],
    [{ days: { job: 'stock', from: 'yesterday' } }, 'InvalidRequest'],
    [{ days: { job: 'stock', from: '2026-02-30' } }, 'InvalidRequest'],
    [{ days: { job: 'stock', to: '01.01.2026' } }, 'InvalidRequest'],
    [{ lineage: { location: 'sales.nothing' } }, 'InvalidTarget'],
  ])('refuses %j as %s', async (question, type) => {
    expect(await refusalOf(secure.ann, 'fuxiStates', question)).toMatchObject({ type });
  });
});

describe('a short request', { timeout: 300_000 }, () => {
  const run = (input: unknown, id?: string) => execute(secure.ann, 'fuxiJob', input, id);
  const chain = (name: string, first: string) => ({
    name,
    tasks: {
      a: query(first, { output: { table: `sales.${name}_a` } }),
      b: query('select n + 1 as n from a', { output: { table: `sales.${name}_b` } }),
      c: query('select n + 1 as n from b', { output: { table: `sales.${name}_c` } }),
    },
  });
  const rowOf = async (name: string) => (await sql(`select * from sales.${name}_a, sales.${name}_b, sales.${name}_c`))[0];

  it('promotes a trial once, and an undo takes that back', async () => {
    await run(chain('promoted', 'select 1 as n'));
    await run({ ...chain('promoted', 'select 10 as n'), trial: true }, 'trial-1');
    expect(await rowOf('promoted')).toEqual([1, 2, 3]);
    await run({ promote: 'trial-1' }, 'promotion-1');
    expect(await rowOf('promoted')).toEqual([10, 11, 12]);
    expect(await refusalOf(secure.ann, 'fuxiJob', { promote: 'trial-1' })).toMatchObject({ type: 'TrialOutdated' });
    await execute(secure.ann, 'fuxiUndo', { job: 'promotion-1' });
    expect(await rowOf('promoted')).toEqual([1, 2, 3]);
  });

  it('retries only the unfinished tasks, also under the same id, and runs a job again for its date', async () => {
    await sql('create table sales.switch as select false as is_on');
    const tasks = {
      a: query("select '{date}' as day"),
      b: query("select if(is_on, day, error('it is off')) as day from a, sales.switch", { output: { table: 'sales.retried' } }),
    };
    const failed = await start(secure.ann, 'fuxiJob', { name: 'retried', date: DAY, tasks }, 'failed-1');
    await failureOf(failed);
    const { finishedAtMs } = (await failed.query<JobProgress>('progress')).tasks.a ?? {};
    await sql('update sales.switch set is_on = true');
    expect((await refusalOf(secure.ann, 'fuxiJob', { retry: 'failed-1' }, 'failed-1')).message).toContain('add the "runId"');
    const retried = await run({ retry: 'failed-1', runId: failed.firstExecutionRunId }, 'failed-1');
    expect(retried.tasks).toMatchObject({ a: { finishedAtMs }, b: { done: 1 } });
    expect((await refusalOf(secure.ann, 'fuxiJob', { retry: 'failed-1' })).message).toContain('has succeeded');

    await sql('drop table sales.retried');
    const again = await run({ runAgain: 'failed-1', fresh: true });
    expect(again.tasks.a.skipped).toBeUndefined();
    expect(again.tasks.a.finishedAtMs).toBeGreaterThan(Number(finishedAtMs));
    expect(await sql('from sales.retried')).toEqual([[DAY]]);
  });

  it('retries a failed run only once, whoever asks, so that its rows are appended once', async () => {
    await sql('create table sales.valve as select false as is_open');
    const text = "select if(is_open, 5, error('it is closed')) as n from sales.valve";
    const tasks = { add: query(text, { output: { table: 'sales.added', append: true } }) };
    const document = { name: 'added', tasks };
    await failureOf(await start(secure.ann, 'fuxiJob', document, 'added-0'));
    const failed = await start(secure.ann, 'fuxiJob', { retry: 'added-0' }, 'added-1');
    expect(await failureOf(failed)).toMatchObject({ message: expect.stringContaining('it is closed') });
    const { runId, staticSummary } = await failed.describe();
    expect(await staticSummary()).toContain('added runs add');
    await sql('update sales.valve set is_open = true');

    const inputs = {
      'added-2': { retry: 'added-1', runId },
      'added-3': { retry: 'added-1', runId },
      'added-4': { ...document, retryOf: runId },
      'added-5': { ...document, retryOf: runId },
    };
    const command = secure.ann.feitian('job', 'retry', 'added-1', '--wait');
    await Promise.allSettled([command, ...Object.entries(inputs).map(([id, input]) => run(input, id))]);
    expect(await sql('from sales.added')).toEqual([[5]]);

    const ids = ['added-1', ...Object.keys(inputs)];
    const runs = await Promise.all(ids.map((id) => secure.ann.temporal.workflow.getHandle(id).describe()));
    const winners = runs.filter(({ status }) => status.name === 'COMPLETED');
    expect(winners).toHaveLength(1);
    const message = expect.stringContaining(`has already been retried or run again, by a later run of ${winners[0]?.workflowId}`);
    expect(await refusalOf(secure.ann, 'fuxiJob', { retry: 'added-1', runId })).toMatchObject({ type: 'AlreadyRetried', message });
    // A refused retry has failed too. The command tells the refusal also without --wait.
    const refused = winners[0]?.workflowId === 'added-2' ? 'added-3' : 'added-2';
    expect(await secure.ann.feitian('job', 'retry', refused)).toMatchObject({ code: 1, stderr: message });
    expect(await sql('from sales.added')).toEqual([[5]]);
  });

  it.each([
    ['command', (id: string) => secure.ann.feitian('job', 'run-again', id, '--wait')],
    ['request', (id: string) => run({ runAgain: id })],
  ])('refuses the retry of a run that a %s has run again, so that its rows are appended once', async (by, runAgain) => {
    const id = `again_by_${by}`;
    await sql(`create table sales.${id}_valve as select false as is_open`);
    const text = `select if(is_open, 5, error('it is closed')) as n from sales.${id}_valve`;
    const document = { name: id, tasks: { add: query(text, { output: { table: `sales.${id}`, append: true } }) } };
    const failed = await start(secure.ann, 'fuxiJob', document, id);
    await failureOf(failed);
    await sql(`update sales.${id}_valve set is_open = true`);
    await runAgain(id);

    const message = expect.stringContaining('has already been retried or run again');
    for (const input of [{ retry: id }, { ...document, retryOf: failed.firstExecutionRunId }])
      expect(await refusalOf(secure.ann, 'fuxiJob', input)).toMatchObject({ type: 'AlreadyRetried', message });
    expect(await secure.ann.feitian('job', 'retry', id)).toMatchObject({ code: 1, stderr: message });
    expect(await sql(`from sales.${id}`)).toEqual([[5]]);
  });

  it('selects tasks by the text of the flag', async () => {
    await run(chain('part', 'select 1 as n'));
    await sql('update sales.part_a set n = 5');
    const { tasks } = await run({ ...chain('part', 'select 100 as n'), select: 'b+' });
    expect(Object.keys(tasks)).toEqual(['b', 'c']);
    expect(await rowOf('part')).toEqual([5, 6, 7]);
    expect(await refusalOf(secure.ann, 'fuxiJob', { ...chain('part', 'select 1 as n'), select: 'a d+' })).toMatchObject({
      type: 'InvalidJob',
      message: 'select: d+: there is no such task; the tasks are a, b, c',
    });
  });

  it("reaches neither another team's job nor its tables", async () => {
    await run(chain('own', 'select 1 as n'), 'own-1');
    for (const id of ['own-1', 'nothing-1'])
      expect(await refusalOf(secure.bob, 'fuxiJob', { runAgain: id })).toMatchObject({
        type: 'InvalidJob',
        message: `there is no job ${id} in the quota group ads`,
      });
    const isDenied = { cause: { code: STATUS.PermissionDenied } };
    await expect(start(secure.bob, 'fuxiJob', { runAgain: 'own-1', quotaGroup: 'sales' })).rejects.toMatchObject(isDenied);
    const selected = { ...chain('own', 'select 9 as n'), select: 'a+' };
    expect(await refusalOf(secure.bob, 'fuxiJob', selected)).toMatchObject({ type: 'PermissionDenied' });
    expect(await rowOf('own')).toEqual([1, 2, 3]);
  });
});

describe('feitian/client', { timeout: 300_000 }, () => {
  it('gives a Temporal client the types of a workflow, which its answers have', async () => {
    const { workflow } = secure.ann.temporal;
    const options = { taskQueue: 'feitian', workflowId: newId('typed') };
    const tasks = { t: { run: { command: ['sleep', '2'] } } };
    const handle = await workflow.start(fuxiJob, { ...options, args: [{ name: 'typed', tasks }] });
    await handle.executeUpdate(fuxiJob.updates.setPriority, { args: [9] });
    const result = await handle.result();
    const progress = await handle.query(fuxiJob.queries.progress);
    expect([progress.phase, result.tasks.t?.done]).toEqual(['done', 1]);
    for (const [name, schema] of Object.entries(WORKFLOW_SCHEMAS.fuxiJob?.queries ?? {}))
      expect(schemaErrors(schema, await handle.query(name)), name).toEqual([]);
    // @ts-expect-error: the id of a job is text.
    await expect(workflow.execute(fuxiJob, { ...options, args: [{ retry: 7 }] })).rejects.toMatchObject({ cause: { type: 'InvalidJob' } });
  });
});

describe('a job', { timeout: 300_000 }, () => {
  async function curl(apiKey: string, address: string): Promise<{ status: number; body: string }> {
    const { address: gate, ca = '' } = secure.cluster.info.temporal;
    const flags = [
      '--silent',
      '--noproxy',
      '*',
      '--cacert',
      ca,
      '--header',
      `Authorization: Bearer ${apiKey}`,
      '--write-out',
      '%{http_code}',
    ];
    const { stdout } = await promisify(execFile)('curl', [...flags, new URL(address, `https://${gate}`).href]);
    return { status: Number(stdout.slice(-3)), body: stdout.slice(0, -3) };
  }

  it('gives the addresses of its logs, which curl reads with the same key', async () => {
    const script = 'echo "<b>attempt $FEITIAN_ATTEMPT</b>" >&2; [ "$FEITIAN_ATTEMPT" != 1 ]';
    const handle = await start(secure.ann, 'fuxiJob', { name: 'noisy', tasks: { t: { run: { command: ['sh', '-c', script] } } } });
    await handle.result();
    const { attempts: address = '' } = await handle.query<JobProgress>('progress');
    const { attempts }: AttemptList = JSON.parse((await curl(secure.ann.apiKey, address)).body);
    expect(attempts.map(({ state }) => state)).toEqual(['failed', 'done']);
    const logs = attempts.map(({ log }) => log);
    for (const [i, log] of logs.entries())
      expect(await curl(secure.ann.apiKey, log)).toEqual({ status: 200, body: expect.stringContaining(`<b>attempt ${i + 1}</b>\n`) });

    for (const url of [address, ...logs]) {
      expect(await curl(secure.bob.apiKey, url)).toMatchObject({ status: 403 });
      expect(await curl('', url)).toMatchObject({ status: 401 });
    }
    expect(await curl(secure.ann.apiKey, `${address}&instance=x`)).toEqual({ status: 400, body: 'instance: must be a whole number' });
    expect(await curl(secure.ann.apiKey, `${address.replace('attempts', 'log')}&task=t&instance=0&attempt=9`)).toMatchObject({
      status: 404,
    });
  });

  it('calls an unknown query that, but not to another team', async () => {
    const handle = await start(secure.ann, 'fuxiJob', { name: 'asked', tasks: { t: query('select 1') } });
    await handle.result();
    await expect(handle.query('progres')).rejects.toMatchObject({ name: 'QueryNotRegisteredError', message: /progress/ });
    await expect(secure.bob.temporal.workflow.getHandle(handle.workflowId).query('progres')).rejects.toMatchObject({
      cause: { code: STATUS.PermissionDenied },
    });
  });
});
