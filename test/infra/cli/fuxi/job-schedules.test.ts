import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { TestWorkflowEnvironment } from '@temporalio/testing';
import { expect, onTestFinished, test } from 'vitest';
import { ensureTemporalCli } from '../../../../infra/setup/temporal.ts';
import { scheduleHandle, scheduleOptions } from '../../../../infra/temporal/job-schedules.ts';
import { eventually } from '../../../helpers/eventually.ts';

/** Temporal's clock can't be set, so two seconds stand for a day. */
test('after an outage, a schedule catches up as far as its document says', { timeout: 90_000 }, async () => {
  const directory = await mkdtemp(join(tmpdir(), 'feitian-test-schedules-'));
  onTestFinished(() => rm(directory, { recursive: true }));
  const executable = { type: 'existing-path' as const, path: (await ensureTemporalCli()).path };
  const start = () => TestWorkflowEnvironment.createLocal({ server: { executable, dbFilename: join(directory, 'temporal.db') } });
  const infoOf = async ({ client }: TestWorkflowEnvironment, name: string) => (await scheduleHandle(client, name).describe()).info;

  const before = await start();
  for (const [name, rule] of Object.entries({ all: {}, recent: { catchUp: '10s' } })) {
    const options = scheduleOptions({ name, schedule: { cron: '@daily', overlap: 'allow', ...rule } });
    await before.client.schedule.create({ ...options, spec: { intervals: [{ every: '2s' }] } });
    await eventually(async () => expect((await infoOf(before, name)).numActionsTaken).toBeGreaterThan(0));
  }
  await before.teardown();
  await delay(15_000);
  const upAtMs = Date.now();
  const after = await start();
  onTestFinished(() => after.teardown());

  await eventually(async () => {
    const times: number[] = [];
    for await (const { workflowId } of after.client.workflow.list({ query: "WorkflowId STARTS_WITH 'all-'" }))
      times.push(Date.parse(workflowId.slice('all-'.length)));
    times.sort();
    expect(times.at(-1)).toBeGreaterThan(upAtMs);
    expect(times).toEqual(times.map((_, i) => times[0]! + 2_000 * i));
    expect((await infoOf(after, 'recent')).numActionsMissedCatchupWindow).toBeGreaterThan(0);
  });
  expect((await infoOf(after, 'all')).numActionsMissedCatchupWindow).toBe(0);
});
