/** A member uses the Web UI's forms behind the gate, in a real browser. Each test goes on where the last one ended. */
import type { Page } from 'playwright-core';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { freePort } from '../../../infra/setup/ports.ts';
import { startOidcProvider, type TestProvider } from '../../helpers/oidc-provider.ts';
import { type Member, openSecureCluster, type SecureCluster } from '../../helpers/secure-cluster.ts';
import { WebUi } from '../../helpers/web-ui.ts';
import { feitian } from '../../infra/feitian.ts';

const KIM = 'kim@example.com';
const JOB = { name: 'waiting', tasks: { wait: { run: { command: ['sleep', '600'] } } } };

let secure: SecureCluster;
let provider: TestProvider;
let kim: Member;
let ui: WebUi;
let page: Page;
let base: string;
const refusedPaths: string[] = [];

beforeAll(async () => {
  const temporalUi = await freePort();
  const origin = `https://127.0.0.1:${temporalUi}`;
  base = `${origin}/namespaces/default`;
  provider = await startOidcProvider(origin);
  const env = {
    FEITIAN_OIDC_ISSUER: provider.settings.oidcIssuer!,
    FEITIAN_OIDC_CLIENT_ID: provider.settings.oidcClientId!,
    FEITIAN_OIDC_CLIENT_SECRET_FILE: provider.settings.oidcClientSecretFile!,
  };
  secure = await openSecureCluster({ env, ports: { temporalUi } });
  [kim, ui] = await Promise.all([secure.addMember(KIM, 'sales'), WebUi.open(origin)]);
  page = ui.page.on('response', (response) => response.status() === 403 && refusedPaths.push(new URL(response.url()).pathname));
});
afterAll(() => Promise.all([ui?.close(), secure?.stop(), provider?.stop()]));

const administer = (...args: string[]) => feitian(args, { FEITIAN_DIR: secure.dir });
const press = (name: string | RegExp): Promise<void> => page.getByRole('button', { name, exact: true }).first().click();
const choose = (testId: string): Promise<void> => page.getByTestId(testId).filter({ visible: true }).click();
const confirm = (): Promise<void> => page.locator('dialog[open]').getByTestId('confirm-modal-button').click();

/** The editor formats its text when it loses the focus, which moves the buttons below it. */
async function type(input: object): Promise<void> {
  const editor = page.locator('.cm-content[contenteditable=true]:visible').first();
  await editor.fill(JSON.stringify(input, undefined, 2));
  await editor.blur();
}

async function logInAs(email: string): Promise<void> {
  provider.person = { email, email_verified: true };
  await page.getByRole('link', { name: 'Continue with' }).click();
}

test('the provider logs in a member, and nobody else', async () => {
  await page.goto(`${base}/workflows/start-workflow`);
  await logInAs('eve@example.com');
  await ui.sees('eve@example.com is not a member');
  await logInAs(KIM);
  await page.getByTestId('start-workflow').waitFor();
});

test("the start form starts a job, but not in another team's group", async () => {
  for (const [id, text] of Object.entries({ workflowId: 'form', taskQueue: 'feitian', workflowType: 'fuxiJob' }))
    await page.fill(`#${id}`, text);
  await type({ ...JOB, quotaGroup: 'ads' });
  await choose('start-workflow-button');
  await ui.sees(/may not.*ads/);
  await type(JOB);
  await choose('start-workflow-button');
  await expect.poll(async () => (await kim.temporal.workflow.count('FeitianPhase="running"')).count).toBe(1);
  refusedPaths.length = 0;
});

test('a job shows its history, and takes queries, updates and a termination', async () => {
  const handle = kim.temporal.workflow.getHandle('form');
  await ui.shows('form', 'Event History', 'planJob');
  await ui.shows('form', 'Queries', 'Run Query');
  await choose('query-select-button');
  await page
    .getByRole('menuitem', { name: /^progress/ })
    .or(page.getByRole('option', { name: /^progress/ }))
    .click();
  await press(/(Run|Refresh) Query/);
  await ui.sees('"tasks"');

  await press('More Actions');
  await choose('update-button');
  await choose('update-select-button');
  await page.locator('dialog[open]').getByText('pause', { exact: true }).click();
  await confirm();
  await expect.poll(() => handle.query('progress')).toMatchObject({ paused: true });

  await page.reload();
  await press('More Actions');
  await choose('terminate-button');
  await confirm();
  await expect.poll(async () => (await handle.describe()).status.name).toBe('TERMINATED');
});

test('a large job shows its children', async () => {
  const document = { name: 'large', tasks: { many: { ...JOB.tasks.wait, instances: 20_000, resources: { cpu: 4 } } } };
  const handle = await kim.temporal.workflow.start('fuxiJob', { taskQueue: 'feitian', workflowId: 'large', args: [document] });
  const children = async () =>
    (await kim.temporal.workflowService.listWorkflowExecutions({ namespace: 'default', query: 'ParentWorkflowId="large"' })).executions;
  await expect.poll(children).not.toEqual([]);
  const child = (await children())[0]!.execution!.workflowId!;
  await ui.shows('large', 'Relationships', child);
  await ui.shows(child, 'Event History', 'RUNNING');
  await handle.cancel();
});

test('a schedule is created, listed, edited, paused and deleted', async () => {
  const schedule = kim.temporal.schedule.getHandle('yearly');
  await page.goto(`${base}/schedules/create`);
  for (const [id, text] of Object.entries({ name: 'yearly', workflowId: 'yearly', taskQueue: 'feitian', workflowType: 'fuxiJob' }))
    await page.fill(`#${id}`, text);
  await type(JOB);
  await page.fill('[id^=cron-string]', '0 0 1 1 *');
  await choose('create-schedule-button');
  await page.waitForURL(/schedules$/);
  await page.getByRole('link', { name: 'yearly', exact: true }).click();

  await page.goto(`${base}/schedules/yearly/edit`);
  await page.fill('#workflowId', 'edited');
  await choose('create-schedule-button');
  await expect.poll(() => schedule.describe()).toMatchObject({ action: { workflowId: 'edited' } });

  await press('Pause');
  await page.fill('#pause-reason', 'holidays');
  await confirm();
  await expect.poll(() => schedule.describe()).toMatchObject({ state: { paused: true } });

  await page.locator('[aria-controls^=schedule-actions]').click();
  await choose('delete-schedule');
  await confirm();
  await expect.poll(() => schedule.describe().catch(({ name }) => name)).toBe('ScheduleNotFoundError');
});

test('these pages made no call that the gate refuses', () => expect(refusedPaths).toEqual([]));

test('the session survives a killed gate, and ends with its key', async () => {
  const { pid } = await secure.cluster.kill('gate');
  await secure.cluster.awaitRestart('gate', undefined, pid!);
  await ui.shows('form', 'Event History', 'TERMINATED');
  expect(await administer('key', 'revoke', KIM)).toMatchObject({ code: 0 });
  await expect.poll(() => kim.temporal.workflow.count().then(Boolean, () => false)).toBe(false);
  await page.reload();
  await ui.sees('Log in to Feitian');
  await logInAs(KIM);
  await ui.sees(/not a member|revoked/);
});

test('the audit log has the logins', async () => {
  const log = async (...args: string[]): Promise<string> => (await administer('audit', '--limit', '1000', ...args)).stdout;
  await expect.poll(() => log('--refused')).toMatch(/login.*eve@example\.com is not a member/);
  await expect.poll(() => log('--user', KIM)).toMatch(/login +http:\/\/localhost/);
});
