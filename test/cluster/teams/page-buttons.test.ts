import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { jobDocumentOf } from '../../../infra/operations/existing-job.ts';
import { applySchedule } from '../../../infra/temporal/job-schedules.ts';
import { addDays } from '../../../services/base/timetable.ts';
import { failureOf } from '../../helpers/cluster.ts';
import { type Visit, visitPages } from '../../helpers/pages.ts';
import { lacks } from '../../helpers/requirements.ts';
import { type Member, openSecureCluster, type SecureCluster } from '../../helpers/secure-cluster.ts';
import { hasBrowser, WebUi } from '../../helpers/web-ui.ts';
import { feitian } from '../../infra/feitian.ts';

const DAY = addDays(new Date().toISOString().slice(0, 10), -2);

describe.skipIf(lacks('Chromium (/usr/bin/chromium, or set CHROMIUM)', hasBrowser))("with the pages' buttons, a member", () => {
  let test: SecureCluster;
  const browsers: WebUi[] = [];
  let ann: Visit;
  let bob: Visit;
  /** Ann's colleague, who has started the jobs. */
  let cleo: Member;
  const submit = (workflowId: string, document: object) =>
    cleo.temporal.workflow.start('fuxiJob', { taskQueue: 'feitian', workflowId, args: [document] });
  const put = (path: string, amount: number | string) =>
    test.pangu.writeFile(`/teams/sales/${path}`, `id,amount\n1,${amount}\n`, { parents: true });
  const latest = (id: string) => test.temporal.workflow.getHandle(id).describe();
  const audit = async (user: string) => (await feitian(['audit', '--user', user, '--dir', test.dir])).stdout;

  async function logIn({ apiKey }: Member): Promise<Visit> {
    const ui = await WebUi.open(test.cluster.info.pages!);
    browsers.push(ui);
    const visit = visitPages(ui.page, test.cluster.info.pages!);
    await visit.open('data');
    await ui.logIn(apiKey);
    await ui.sees('SQL tables');
    return visit;
  }

  /** Bob, of another team, sends the very request that Ann is about to send. */
  async function expectBobRefused(action: string): Promise<void> {
    expect(await bob.send(action, await ann.confirmation())).toMatch(/PermissionDenied: \S*bob may not/);
  }

  beforeAll(async () => {
    test = await openSecureCluster();
    [ann, bob, cleo] = await Promise.all([logIn(test.ann), logIn(test.bob), test.addMember('cleo', 'sales')]);
  });
  afterAll(async () => {
    await Promise.all(browsers.map((ui) => ui.close()));
    await test?.stop();
  });

  it('retries a failed job in her own name', async () => {
    await put('load.csv', '');
    const load = { run: { sql: "from '/teams/sales/load.csv'" }, checks: { notNull: ['amount'] }, output: '/teams/sales/loaded' };
    const failed = await submit('load', { name: 'load', tasks: { load } });
    await failureOf(failed);
    await put('load.csv', 5);
    await ann.open('job', { id: 'load' });
    await ann.press('Retry…');
    await ann.shows('dialog', /unfinished tasks.*replaces \/teams\/sales\/loaded/s);
    await expectBobRefused('retry');
    const withCookieAlone = {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify(await ann.confirmation()),
    };
    expect(await ann.page.evaluate(async (options) => (await fetch('/pages/actions/retry', options)).status, withCookieAlone)).toBe(401);
    expect((await latest('load')).runId).toBe(failed.firstExecutionRunId);
    await ann.confirm('Retry the job');
    await ann.shows('#summary', /✓ done.*Userann/s);
    expect(await jobDocumentOf(test.temporal, await latest('load'))).toMatchObject({ retryOf: failed.firstExecutionRunId });
    await expect.poll(() => audit('ann')).toMatch(/allowed.*start fuxiJob load/);
    await expect.poll(() => audit('bob')).toMatch(/refused.*see load/);
  });

  it('runs a scheduled job for a day, and repairs that day when it is stale', async () => {
    const clean = { run: { sql: "from '{from}/{date}.csv'" }, output: { table: 'sales.orders', partition: { day: '{date}' } } };
    const cron = `0 0 ${Number(DAY.slice(-2))},${Number(addDays(DAY, -1).slice(-2))} * *`;
    await applySchedule(cleo.temporal, { name: 'orders', schedule: { cron }, parameters: { from: '/teams/sales' }, tasks: { clean } });
    await put(`${DAY}.csv`, 10);
    await ann.open('calendar', { job: 'orders' });
    await ann.press('Run…');
    await ann.page.getByLabel('Date', { exact: true }).fill(DAY);
    await ann.press('Preview');
    await ann.shows('dialog', `replaces sales.orders (day = ${DAY})`);
    await expectBobRefused('run');
    await ann.confirm('Start the job');
    await ann.shows('#summary', '✓ done');

    await put(`${DAY}.csv`, 77);
    await ann.open('overview');
    await ann.shows('#stale', /orders.*1 stale period.*csv changed/s);
    await bob.open('overview');
    await bob.shows('#stale', 'None was found');
    await ann.page.locator('#stale').getByRole('link', { name: 'orders' }).click();
    await ann.shows('#day', 'stale');
    await ann.press('Repair this day…');
    await ann.shows('dialog', /csv changed.*Run 1 job/s);
    await expectBobRefused('repair');
    await ann.confirm('Run 1 job');
    await ann.shows('#day', '✓ done');
    await ann.open('data', { name: 'sales.orders' });
    await ann.shows('#content', `177${DAY}`);
  });

  it("can't reach another team's files through a parameter", async () => {
    await test.pangu.writeFile(`/teams/ads/${DAY}.csv`, 'id,amount\n1,1\n');
    await ann.open('calendar', { job: 'orders', day: DAY });
    await ann.press('Run for this day…');
    await ann.page.getByLabel('from', { exact: true }).fill('/teams/ads');
    await ann.press('Preview');
    await ann.press('Start the job');
    await ann.shows('dialog', /ann may not start.*teams\/ads/);
  });

  it('compares a trial, promotes it, and undoes that', async () => {
    const totals = (rows: string) => ({
      name: 'totals',
      parameters: { region: 'all' },
      tasks: { sum: { run: { sql: `from (values ${rows}) t(city, total)` }, output: { table: 'sales.totals', key: ['city'] } } },
    });
    const published = async () => (await cleo.feitian('sql', '-e', 'select sum(total) from sales.totals')).stdout;
    await (await submit('totals', totals("('Lyon', 100), ('Ulm', 11)"))).result();
    await (await submit('try1', { ...totals("('Lyon', 700), ('<b>Wuxi', 66)"), trial: true })).result();
    await ann.open('overview');
    await ann.shows('#jobs', 'try1» trial');
    await ann.open('job', { id: 'try1' });
    await ann.press('Compare…');
    await ann.confirm('Start the comparison');
    await ann.shows('#diff', /1 row changed, 1 added.*700.*<b>Wuxi/s);
    await ann.press('Promote…');
    await ann.shows('dialog', /merges into sales.totals.*1 row changed/s);
    await expectBobRefused('promote');
    expect(await published()).toContain('111');
    await ann.confirm('Publish the outputs');
    await ann.shows('#summary', /region=all.*Published.*Undo/s);
    await ann.shows('#logs', 'Its trial has the logs');
    await ann.page.getByRole('link', { name: 'Its trial' }).click();
    await ann.shows('#summary', /trial, promoted.*Promoted to publish/s);
    await ann.open('job', { id: 'try1' });
    await expect.poll(() => audit('ann')).toMatch(/allowed.*start fuxiJob try1 \(a promotion\)/);

    await ann.press('Undo…');
    await ann.shows('dialog', 'the output of the run totals');
    await expectBobRefused('undo');
    expect(await published()).toContain('777');
    await ann.confirm('Undo the run');
    await ann.shows('#summary', 'undone at');
    expect(await published()).toContain('111');
    await ann.press('Run again…');
    await ann.confirm('Start the job');
    await ann.shows('#summary', '✓ done');
    expect(await published()).toContain('777');
  });

  it('is told beforehand that a trial is outdated, and undoes a run with its later ones', async () => {
    const job = { name: 'copied', tasks: { copy: { run: { sql: "from '/teams/sales/copied.csv'" }, output: { table: 'sales.copied' } } } };
    await put('copied.csv', 1);
    for (const id of ['first', 'second']) await (await submit(id, job)).result();
    await (await submit('try2', { ...job, trial: true })).result();
    await put('copied.csv', 2);
    await ann.open('job', { id: 'try2' });
    await ann.press('Promote…');
    await ann.shows('dialog', 'copied.csv changed since the trial');

    await ann.open('job', { id: 'first' });
    await ann.press('Undo…');
    await ann.shows('dialog', 'would have to be undone first');
    await ann.page.getByLabel('also the later runs').check();
    await ann.press('Preview');
    await ann.shows('dialog', 'also undoes 1 later run');
    await ann.confirm('Undo the run');
    await ann.shows('#summary', 'undone at');
  });

  it('cancels a job', async () => {
    await submit('nap', { name: 'nap', tasks: { nap: { run: { command: ['sleep', '600'] } } } });
    await ann.open('job', { id: 'nap' });
    await ann.press('Cancel…');
    await ann.shows('dialog', 'stops its attempts');
    await expectBobRefused('cancel');
    await ann.confirm('Cancel the job');
    await ann.shows('#summary', 'cancelled');
  });
});
