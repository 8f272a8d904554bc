/** What the pages put first, and their buttons without a login. */

import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { mkdir, writeFile } from 'node:fs/promises';
import { createServer, request } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { applySchedule } from '../../../infra/temporal/job-schedules.ts';
import { addDays } from '../../../services/base/timetable.ts';
import { failureOf, openCluster, resultOf, type TestCluster } from '../../helpers/cluster.ts';
import { startOutsideDatabase } from '../../helpers/outside-databases.ts';
import { type Visit, visitPages } from '../../helpers/pages.ts';
import { lacks } from '../../helpers/requirements.ts';
import { hasBrowser, WebUi } from '../../helpers/web-ui.ts';
import { COMMAND, feitian } from '../../infra/feitian.ts';

const DAY = addDays(new Date().toISOString().slice(0, 10), -2);
const shell = (script: string) => ({ task: { run: { command: ['sh', '-c', script] }, retry: { maxAttempts: 1 } } });

describe.skipIf(lacks('Chromium (/usr/bin/chromium, or set CHROMIUM)', hasBrowser))('in the pages of a plain cluster', () => {
  let test: TestCluster;
  let ui: WebUi;
  let visit: Visit;
  const runIdOf = async (id: string) => (await test.temporal.workflow.getHandle(id).describe()).runId;

  beforeAll(async () => {
    test = await openCluster({ nodes: 1 });
    ui = await WebUi.open(test.cluster.info.pages!);
    visit = visitPages(ui.page, test.cluster.info.pages!);
  });
  afterAll(() => Promise.all([ui?.close(), test?.stop()]));

  it('each failure is listed once, and unresolved ones first', async () => {
    for (const name of ['broken', 'broken', 'flaky']) await failureOf(await test.submit({ name, tasks: shell('false') }, name));
    await resultOf(await test.submit({ name: 'flaky', tasks: shell('true') }));
    await failureOf(await test.submit({ name: 'broken', trial: true, tasks: shell('false') }, 'broken-trial'));
    await visit.open('overview');
    await visit.shows('#failed', /brokenthe last of 2 runs.*flaky.*succeeded later/s);
    await visit.shows('#health', 'Checked at');
    expect((await ui.page.innerText('main')).match(/broken/g)).toHaveLength(1);
  });

  it('the calendar begins with scheduled jobs, and has weekdays and a filter', async () => {
    await applySchedule(test.temporal, {
      name: 'weekly',
      schedule: { cron: '0 0 29 2 *' },
      parameters: { word: 'a' },
      tasks: shell('echo $FEITIAN_PARAMETER_WORD {date} >&2'),
    });
    await expect.poll(() => visit.open('calendar').then(() => ui.page.textContent('#months'))).toContain('weekly');
    await visit.shows('#months', /Scheduledweekly.*Not scheduledbroken.*flaky/s);
    await ui.page.getByLabel('Job or group').fill('FLA');
    await visit.press('Filter');
    await visit.shows('#months', /^(?!.*(weekly|broken)).*flaky/s);
    await visit.open('calendar', { month: '2026-03' });
    await visit.shows('.days', /^Su1Mo2Tu3/);
  });

  it('a confirmation starts only what was shown, and only once', async () => {
    await visit.open('calendar', { job: 'weekly' });
    await visit.press('Run…');
    await ui.page.getByLabel('Date', { exact: true }).fill('2026-02-30');
    expect(await visit.button('Start the job').count()).toBe(0);
    await visit.press('Preview');
    await visit.shows('dialog .warning', 'date');
    await ui.page.getByLabel('Date', { exact: true }).fill('2026-02-03');
    await ui.page.getByLabel('word').fill('"<i>b"');
    await visit.press('Preview');
    await visit.shows('dialog', 'word="<i>b"');
    const fields = await visit.confirmation();
    expect(await visit.send('run', { ...fields, date: '2026-02-04' })).toContain('changed since the preview');
    const answers = await Promise.all([visit.send('run', fields), visit.send('run', fields)]);
    await visit.confirm('Start the job');
    await visit.shows('#summary', '✓ done');
    await visit.shows('#logs', '"<i>b" 2026-02-03');
    for (const answer of [...answers, await visit.send('run', fields)]) expect(ui.page.url()).toContain(JSON.parse(answer).url);
    await expect
      .poll(async () => (await feitian(['audit', '--dir', test.dir])).stdout)
      .toMatch(/127.0.0.1 +pages +allowed.*start fuxiJob weekly-/);
  });

  it('another site can neither press a button nor frame it', async () => {
    const before = await runIdOf('broken');
    await visit.open('job', { id: 'broken' });
    await visit.press('Retry…');
    await visit.button('Retry the job').waitFor();
    const [jobPage, body] = [ui.page.url(), JSON.stringify(await visit.confirmation())];
    const url = new URL(`${test.cluster.info.pages}/actions/retry`);
    const site = createServer((_, reply) => reply.setHeader('content-type', 'text/html').end(`<iframe src="${jobPage}"></iframe>`));
    await once(site.listen(0, '127.0.0.1'), 'listening');
    const origin = `http://127.0.0.1:${(site.address() as AddressInfo).port}`;
    await ui.page.goto(origin).finally(() => site.close());
    expect(await ui.page.frames()[1]!.content()).not.toContain('Retry…');
    const headers = { 'content-type': 'application/json' };
    for (const mode of ['cors', 'no-cors'] as const)
      await ui.page.evaluate(({ href, ...options }) => Promise.allSettled([fetch(href, options)]), {
        href: url.href,
        method: 'POST',
        mode,
        headers,
        body,
      });
    const statusWith = (more: object) =>
      new Promise((resolve) =>
        request(url, { method: 'POST', headers: { ...headers, ...more } }, (reply) => resolve(reply.resume().statusCode)).end(body),
      );
    const own = { origin: url.origin };
    const rebound = { host: 'site.test', origin: 'http://site.test' };
    for (const more of [
      {},
      { origin },
      { origin: 'null' },
      rebound,
      { ...own, 'sec-fetch-site': 'same-site' },
      { ...own, 'content-type': 'text/plain' },
    ])
      expect(await statusWith(more)).toBe(403);
    expect(await runIdOf('broken')).toBe(before);
    await statusWith(own);
    expect(await runIdOf('broken')).not.toBe(before);
  });

  it("a pipeline is listed while it waits for an approval, and its table's page hides its steps", async () => {
    await test.pangu.writeFile('/orders.csv', 'amount\n4\n');
    const file = join(test.dir, 'pipeline', 'daily.ts');
    await mkdir(join(file, '..'));
    await writeFile(
      file,
      `import { condition, defineUpdate, setHandler } from '@temporalio/workflow';
      import { sql, table } from 'feitian/pipeline';
      export async function daily() {
        let approved = false;
        setHandler(defineUpdate('approve'), () => { approved = true; });
        const doubled = await sql\`select 2 * amount as amount from \${table('/orders.csv')}\`;
        await condition(() => approved);
        await sql\`select sum(amount) as total from \${doubled}\`.publish({ table: 'totals' });
      }`,
    );
    const running = feitian(['pipeline', 'run', file, '--date', DAY, '--dir', test.dir]);
    await visit.open('overview');
    await visit.shows('#approvals', /daily.*the update "approve"/);
    await test.temporal.workflow.getHandle(`daily.${DAY}`).executeUpdate('approve');
    await ui.page.locator('#approvals').waitFor({ state: 'hidden' });
    expect(await running).toMatchObject({ code: 0 });
    await test.pangu.writeFile('/orders.csv', 'amount\n5\n');
    await visit.open('data', { name: 'totals' });
    await visit.shows('#content', /^Columns and first rows/);
    await visit.shows('#lineage', /^(?!.*\.pipelines).*orders.csv changed.*Lineage.*orders.csv/s);
    await visit.open('data', { name: '/orders.csv' });
    await visit.shows('#lineage', /^(?!.*\.pipelines).*Read by the pipelinesdaily/s);
    await visit.open('overview');
    await visit.shows('#stale', /^(?!.*\.pipelines).*daily.*orders.csv changed/s);
  });

  it('an append from an outside database has a page, and its failed export is stated', async ({ onTestFinished }) => {
    const outside = await startOutsideDatabase('postgres');
    onTestFinished(() => outside.stop());
    await outside.query('create table clicks as select 41 as n; create table report (n int primary key check (n < 0))');
    const setting = promisify(execFile)(process.execPath, [COMMAND, 'connection', 'set', 'shop', '--dir', test.dir]);
    setting.child.stdin!.end(outside.url);
    await setting;
    const tasks = {
      pull: { input: { connection: 'shop', table: 'clicks' }, run: { sql: 'from input' }, output: { table: 'clicks', append: true } },
      push: { run: { sql: 'from pull' }, output: { connection: 'shop', table: 'report', key: ['n'] }, retry: { maxAttempts: 1 } },
    };
    await failureOf(await test.submit({ name: 'clicks', date: DAY, tasks }, 'clicks'));
    await visit.open('job', { id: 'clicks' });
    await visit.shows('#summary', /The job is published, but its export to .*report.* has failed/);
    await visit.open('calendar', { job: 'clicks', day: DAY });
    await ui.page.getByRole('link', { name: 'appended for' }).click();
    await visit.shows('#content', /integer41/);
    await visit.shows('#lineage', 'Made byclicks');
    await visit.shows('.graph a:not([href])', /database:.*outside input/s);
    expect(await ui.page.locator('a[href*=database], section .warning').count()).toBe(0);
  });
});
