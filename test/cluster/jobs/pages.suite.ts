import { writeFile } from 'node:fs/promises';
import { get } from 'node:http';
import { join } from 'node:path';
import type { Page } from 'playwright-core';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { applySchedule, scheduleIdOfJob } from '../../../infra/temporal/job-schedules.ts';
import { type PageName, type PageQuery, pageUrl } from '../../../services/base/page-links.ts';
import { failureOf, progressOf, resultOf, type TestCluster } from '../../helpers/cluster.ts';
import { lacks } from '../../helpers/requirements.ts';
import { hasBrowser, WebUi } from '../../helpers/web-ui.ts';
import { feitian } from '../../infra/feitian.ts';

const MARKUP = `"'><img src=x id=injected>&amp;`;

/** The overview, job, calendar and data pages in a real browser. */
export const pagesSuite = (cluster: () => TestCluster) =>
  describe.skipIf(lacks('Chromium (/usr/bin/chromium, or set CHROMIUM)', hasBrowser))('in the pages', () => {
    let test: TestCluster;
    let ui: WebUi;
    let page: Page;
    const errors: string[] = [];
    const urlOf = (name: PageName, query?: PageQuery) => pageUrl(name, query, test.cluster.info.pages);
    const shows = (section: string, text: string | RegExp) => expect.poll(() => page.textContent(`#${section}`)).toMatch(text);
    const click = (name: string | RegExp) => page.getByRole('link', { name }).first().click();
    const shell = (script: string, ...args: string[]) => ({ run: { command: ['sh', '-c', script, ...args] } });

    beforeAll(async () => {
      test = cluster();
      ui = await WebUi.open(test.cluster.info.temporal.ui!);
      page = ui.page.on('pageerror', ({ message }) => errors.push(message));
      // The browser reports here what the content security policy has blocked.
      page.on('console', (message) => message.type() === 'error' && errors.push(message.text()));
    });
    afterEach(() => expect(errors.splice(0)).toEqual([]));
    afterAll(() => ui?.close());

    it('checks that have failed have no successful attempt', async () => {
      const tasks = { orders: { run: { sql: 'select null::int as amount' }, checks: { notNull: ['amount'] }, output: '/page-unchecked' } };
      await failureOf(await test.submit({ name: 'unchecked', tasks }, 'page-unchecked'));
      await page.goto(urlOf('job', { id: 'page-unchecked' }));
      await shows('attempts', /orders\.checks #0: failed.*the checks have failed.*1 done.*1 failed/s);
    });

    it("a task's files are counted as files, and its rows as rows", async () => {
      const tasks = {
        write: { ...shell('seq 5 > "$FEITIAN_OUT/a"; seq 5 > "$FEITIAN_OUT/b"'), output: { files: '/page-files' } },
        count: { run: { sql: 'from range(3)' }, output: '/page-rows' },
      };
      await (await test.submit({ name: 'counted', tasks }, 'page-counted')).result();
      await page.goto(urlOf('job', { id: 'page-counted' }));
      await shows('tasks', /2 files, /);
      await shows('tasks', /3 rows, /);
    });

    it('a failure leads to its traceback, from the overview and from the status', async () => {
      const tasks = {
        pull: { run: { command: ['python3', '-c', '{}["city"]'] }, retry: { maxAttempts: 2 } },
        sum: { ...shell('true'), needs: ['pull'] },
      };
      await failureOf(await test.submit({ name: 'broken', tasks }, 'page-broken'));
      await page.goto(test.cluster.info.pages!);
      await page.locator('#failed').getByRole('link', { name: 'page-broken' }).click();
      await shows('logs', /Traceback \(most recent call last\):.*KeyError: 'city'/s);
      await shows('tasks', /pull✕ failed.*sum○ did not run/s);
      await shows('attempts', /2 failed.*retry/s);
      await shows('summary', 'Retry…');
      expect((await feitian(['job', 'status', 'page-broken', '--dir', test.dir])).stdout).toContain(page.url());
    });

    it('a running job is followed without a reload', async () => {
      const flag = join(test.dir, 'page-flag');
      const script = 'for step in 1 2; do echo "step $step" >&2; until [ -e "$0$step" ]; do sleep 0.2; done; done';
      await test.submit({ name: 'followed', tasks: { slow: shell(script, flag) } }, 'page-followed');
      await page.goto(urlOf('job', { id: 'page-followed' }));
      await page.evaluate('window.isSameDocument = true');
      await shows('logs', 'step 1');
      await shows('attempts', '1 running');
      await writeFile(`${flag}1`, '');
      await shows('logs', 'step 2');
      await writeFile(`${flag}2`, '');
      await shows('summary', '✓ done');
      await expect.poll(() => page.locator('[data-live]').count()).toBe(0);
      expect(await page.evaluate('window.isSameDocument')).toBe(true);
    });

    it('a job that fits on no node is shown as waiting, with the scheduled jobs of its group that wait for it', async () => {
      const tasks = { huge: { ...shell('true'), resources: { cpu: 1000 } } };
      const groups = { 'page-next': 'default', 'page-unrelated': 'other' };
      for (const [name, quotaGroup] of Object.entries(groups))
        await applySchedule(test.temporal, { name, quotaGroup, tasks, after: { jobs: ['huge'] }, schedule: { cron: '0 0 29 2 *' } });
      const job = await test.submit({ name: 'huge', tasks }, 'page-huge');
      await expect.poll(async () => (await progressOf(job)).phase).toBe('running');
      await page.goto(urlOf('job', { id: 'page-huge' }));
      await page.locator('#summary .waiting').waitFor();
      await shows('dependents', /Howpage-nextwaits for huge\s*$/);
      await job.cancel();
      for (const name of Object.keys(groups)) await test.temporal.schedule.getHandle(scheduleIdOfJob(name)).delete();
    });

    it('a long log opens at its end, and a search leads to a line', async () => {
      await resultOf(await test.submit({ name: 'long', tasks: { count: shell('seq -f "line %.0f." 100000 >&2') } }, 'page-long'));
      await page.goto(urlOf('job', { id: 'page-long' }));
      await shows('logs', 'line 100000.');
      await page.getByLabel('Search the logs').fill('LINE 4321.');
      await page.keyboard.press('Enter');
      await shows('logs', '1 line found');
      await click('4,321');
      await shows('logs', 'line 4320.\nline 4321.\nline 4322.');
    });

    it('a stale day leads to the input that changed, and a job to what depends on it', async () => {
      const put = (day: string, amount: number) =>
        test.pangu.writeFile(`/page-shop/${day}/web.csv`, `amount\n${amount}\n`, { parents: true });
      const clean = {
        run: { sql: "from '/page-shop/{date}/*.csv'" },
        checks: { notNull: ['amount'] },
        output: { table: 'page_orders', partition: { day: '{date}' } },
      };
      for (const date of ['2026-01-01', '2026-01-03']) {
        await put(date, 10);
        await resultOf(await test.submit({ name: 'page-orders', date, tasks: { clean } }, `page-${date}`));
      }
      await resultOf(
        await test.submit({ name: 'page-total', tasks: { sum: { run: { sql: 'from page_orders' }, output: '/page-total' } } }),
      );
      await put('2026-01-01', 77);
      await page.goto(urlOf('calendar', { month: '2026-01' }));
      for (const label of ['2026-01-02: missing', /2026-01-03: done; [\d.]+ m?s/]) await page.getByLabel(label).waitFor();
      await click('page-orders, 2026-01-01: stale');
      await shows('day', '/page-shop/2026-01-01/web.csv changed');
      await click('/page-shop/2026-01-01/web.csv');
      await shows('content', /amount\w+77/);
      await click('page_orders (day = 2026-01-01)');
      await shows('lineage', /stale.*\/page-total.*passed notNull: amount/s);
      await shows('content', '102026-01-01');
      await shows('versions', 'Versions');
      await click('page-2026-01-01');
      await shows('dependents', 'page-total');
    });

    it('names, paths, log lines and cells with markup stay text, also on a narrow screen', async () => {
      const path = `/page-markup/${MARKUP}`;
      const sql = `select '${MARKUP.replace("'", "''")}' as "${MARKUP.replace('"', '""')}"`;
      const tasks = { log: shell('echo "$0" >&2', MARKUP), cells: { run: { sql }, output: { path, format: 'parquet' } } };
      await resultOf(await test.submit({ name: 'markup', tasks }, MARKUP));
      await page.setViewportSize({ width: 400, height: 800 });
      for (const [url, selectors] of [
        [urlOf('job', { id: MARKUP }), ['h1', '#summary', '.log']],
        [urlOf('job', { id: MARKUP, search: MARKUP }), ['mark']],
        [urlOf('data', { name: path }), ['h1', '#lineage dl', '.graph', '#content th', '#content td']],
        [urlOf('calendar', { job: 'markup', day: new Date().toISOString().slice(0, 10) }), ['#day']],
        [urlOf('overview'), ['#jobs']],
      ] as const) {
        await page.goto(url);
        for (const selector of selectors) await expect.poll(() => page.textContent(selector)).toContain(MARKUP);
        await expect.poll(() => page.locator('[aria-busy=true]').count()).toBe(0);
        expect(await page.locator('#injected, section .warning').allTextContents()).toEqual([]);
        expect(await page.evaluate('document.documentElement.scrollWidth')).toBe(400);
      }
      await shows('health', /^(?!.*page-broken).*Checked at/s);
    });

    it('a request for another host name gets nothing', async () => {
      const status = await new Promise((resolve) =>
        get(urlOf('data'), { headers: { host: 'example.com' } }, (reply) => resolve(reply.resume().statusCode)),
      );
      expect(status).toBe(403);
    });
  });
