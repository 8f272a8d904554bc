import type { WorkflowHandleWithFirstExecutionRunId } from '@temporalio/client';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { lacks } from '../helpers/requirements.ts';
import type { Member, SecureCluster } from '../helpers/secure-cluster.ts';
import { hasBrowser, WebUi } from '../helpers/web-ui.ts';

/** One visit in a real browser: each test goes on where the last one ended. The soak `web-ui` has the forms and OpenID Connect. */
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
