import type { WorkflowHandleWithFirstExecutionRunId } from '@temporalio/client';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { type PageName, type PageQuery, pageUrl } from '../../../services/base/page-links.ts';
import { failureOf } from '../../helpers/cluster.ts';
import { lacks } from '../../helpers/requirements.ts';
import type { Member, SecureCluster } from '../../helpers/secure-cluster.ts';
import { hasBrowser, WebUi } from '../../helpers/web-ui.ts';

/** One visit in a real browser: each test goes on where the last one ended. test/cluster/security/web-ui.test.ts has the forms and OpenID Connect. */
export const secureWebSuite = (cluster: () => SecureCluster) =>
  describe.skipIf(lacks('Chromium (/usr/bin/chromium, or set CHROMIUM)', hasBrowser))('in the Web UI behind the gate', () => {
    let ui: WebUi;
    let workflows: string;
    let anns: WorkflowHandleWithFirstExecutionRunId;
    let bobs: WorkflowHandleWithFirstExecutionRunId;
    const query = 'WorkflowId STARTS_WITH "browser-"';

    beforeAll(async () => {
      const { ann, bob } = cluster();
      const address = cluster().cluster.info.temporal.ui!;
      workflows = `${address}/namespaces/default/workflows`;
      [ui, anns, bobs] = await Promise.all([WebUi.open(address), submit(ann, 'browser-ann'), submit(bob, 'browser-bob')]);
    });
    afterAll(() => Promise.allSettled([ui?.close(), anns?.cancel(), bobs?.cancel()]));

    it("a member logs in, and sees only her team's jobs", async () => {
      const { ann, bob } = cluster();
      for (const { temporal } of [ann, bob]) await expect.poll(async () => (await temporal.workflow.count(query)).count).toBe(1);
      await ui.page.goto(`${workflows}?query=${encodeURIComponent(query)}`);
      await ui.logIn(`${ann.apiKey}x`);
      await ui.page.getByRole('alert').waitFor();
      await ui.logIn(ann.apiKey);
      await ui.sees('browser-ann');
      await ui.sees(/^\s*1\s+Workflow\s*$/);
      expect(await ui.page.innerText('body')).not.toContain('browser-bob');
    });

    it('she reads the details of her job, and cancels it', async () => {
      await ui.shows('browser-ann', 'User Metadata', 'browser-ann: running');
      await ui.page.getByRole('button', { name: 'Request Cancellation' }).click();
      await ui.page.getByTestId('cancel-confirmation-modal').getByRole('button', { name: 'Confirm' }).click();
      await expect.poll(async () => (await anns.describe()).status.name).toBe('CANCELLED');
    });

    it("she is refused another team's job by its address, and can read why", async () => {
      for (const path of ['browser-bob', `browser-bob/${bobs.firstExecutionRunId}/history`]) {
        await ui.page.goto(`${workflows}/${path}`);
        await ui.sees(/ann may not/);
      }
    });

    it('the pages show her only what her key may read, and nothing for her cookie alone', async () => {
      const {
        pangu,
        cluster: { info },
        ann,
        bob,
      } = cluster();
      const textOf = async (name: PageName, query: PageQuery = {}): Promise<string> => {
        await ui.page.goto(pageUrl(name, query, info.pages));
        await ui.page.locator('[aria-busy=true]').first().waitFor({ state: 'detached' });
        return await ui.page.innerText('main');
      };
      for (const [team, { temporal }] of Object.entries({ sales: ann, ads: bob })) {
        await pangu.writeFile(`/teams/${team}/page.csv`, `word\nsecret-of-${team}\n`);
        const task = { run: { command: ['sh', '-c', `echo secret-of-${team} >&2; exit 1`] }, retry: { maxAttempts: 1 } };
        await failureOf(
          await temporal.workflow.start('fuxiJob', {
            taskQueue: 'feitian',
            workflowId: `page-${team}`,
            args: [{ name: `page-${team}`, tasks: { task } }],
          }),
        );
      }
      for (const name of ['overview', 'calendar'] as const)
        expect(await textOf(name)).toMatch(/^(?!.*(page-ads|browser-bob|Denied)).*page-sales/s);
      expect(await textOf('job', { id: 'page-sales' })).toMatch(/^(?!.*Denied).*Search\s+secret-of-sales/s);
      expect(await textOf('data', { name: '/teams/sales/page.csv' })).toContain('secret-of-sales');
      const refused = /^(?!.*secret-of).*(PermissionDenied|EACCES)/s;
      expect(await textOf('job', { id: 'page-ads' })).toMatch(refused);
      expect(await textOf('calendar', { job: 'page-ads', group: 'ads' })).toMatch(refused);
      expect(await textOf('data', { name: '/teams/ads/page.csv' })).toMatch(refused);
      const withCookie = (section?: string) => ui.page.evaluate(async (url) => (await fetch(url)).text(), pageUrl('overview', { section }));
      expect(await withCookie()).not.toContain('page-sales');
      expect(await withCookie('failed')).toContain('You are not logged in');
      await ui.page.goto(pageUrl('overview', {}, info.pages));
      await ui.page.getByRole('link', { name: 'Temporal Web UI' }).click();
    });

    it('she finds her name in the menu, and logs out', async () => {
      await ui.page.getByTestId('user-menu-trigger').click();
      await ui.sees(/^ann$/);
      await ui.page.getByRole('menuitem', { name: 'Log out' }).click();
      await ui.sees('Log in to Feitian');
      expect(await ui.page.context().cookies()).toEqual([]);
    });
  });

function submit({ temporal }: Member, name: string): Promise<WorkflowHandleWithFirstExecutionRunId> {
  const document = { name, tasks: { wait: { run: { command: ['sleep', '600'] } } } };
  return temporal.workflow.start('fuxiJob', { taskQueue: 'feitian', workflowId: name, args: [document] });
}
