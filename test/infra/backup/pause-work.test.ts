import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import type { Client, Connection, ScheduleOverlapPolicy } from '@temporalio/client';
import { TestWorkflowEnvironment } from '@temporalio/testing';
import { bundleWorkflowCode, NativeConnection, Worker } from '@temporalio/worker';
import { expect, onTestFinished, test } from 'vitest';
import { pauseWork } from '../../../infra/backup/pause-work.ts';
import { withScratchTemporal } from '../../../infra/backup/scratch-temporal.ts';
import { ensureTemporalCli } from '../../../infra/setup/temporal.ts';
import { applySchedule } from '../../../infra/temporal/job-schedules.ts';
import { pausedWork, resumeSchedule, resumeWorkflow, terminateWorkflow } from '../../../infra/temporal/paused-work.ts';
import { runStatus } from '../../../infra/temporal/running-workflows.ts';

/** No worker polls it, so its workflows run until they are ended. */
const taskQueue = 'nobody';

const everySecond = (client: Client, id: string, overlap: ScheduleOverlapPolicy, paused = false) =>
  client.schedule.create({
    scheduleId: id,
    spec: { intervals: [{ every: '1s' }] },
    action: { type: 'startWorkflow', workflowType: 'ofAnotherClient', workflowId: id, taskQueue, args: [id] },
    policies: { overlap, catchupWindow: '1 day' },
    state: { paused },
    memo: { id },
  });

/** The scheduled times of a schedule's runs that have not ended. */
async function openRuns(client: Client, id: string): Promise<number[]> {
  const times: number[] = [];
  for await (const { workflowId } of client.workflow.list({ query: `WorkflowId STARTS_WITH '${id}-' AND CloseTime IS NULL` }))
    times.push(Date.parse(workflowId.slice(id.length + 1)));
  return times;
}

test('a restored server starts nothing, and resuming repeats no time from before', async () => {
  const dir = await mkdtemp(join(tmpdir(), 'feitian-test-pause-'));
  onTestFinished(() => rm(dir, { recursive: true }));
  const withServer = <T>(work: (client: Client) => Promise<T>) => withScratchTemporal(dir, join(dir, 'temporal.log'), work);
  await withServer(async (client) => {
    for (const type of ['fuxiJob', 'dayuRollout', 'panguRepair', 'shennongRemedy', 'clusterBackup'])
      await client.workflow.start(type, { workflowId: type, taskQueue });
    await client.schedule.create({
      scheduleId: 'backups',
      spec: { intervals: [{ every: '1000 days' }] },
      action: { type: 'startWorkflow', workflowType: 'clusterBackup', taskQueue, args: [{ to: '/backups', takeOver: true }] },
    });
    await applySchedule(client, { name: 'watching', schedule: { onChange: true } });
    await everySecond(client, 'idle', 'ALLOW_ALL', true);
    const queued = await everySecond(client, 'queued', 'BUFFER_ALL');
    await expect.poll(async () => Number((await queued.describe()).raw.info?.bufferSize)).toBeGreaterThan(0);
    await everySecond(client, 'parallel', 'ALLOW_ALL');
  });
  await delay(2_000); // times that the schedules miss

  const startedAtMs = Date.now();
  const paused = await withServer((client) => pauseWork(client, startedAtMs));
  expect(paused.schedules.map(({ scheduleId }) => scheduleId)).toEqual(['backups', 'job-watching', 'parallel', 'queued']);
  const ofPeople = paused.workflows.filter(({ type }) => type !== 'ofAnotherClient');
  expect(ofPeople.map(({ workflowId }) => workflowId)).toEqual(['dayuRollout', 'fuxiJob']);

  await withServer(async (client) => {
    expect({ ...(await pausedWork(client)), unpausable: [] }).toEqual(paused);
    const statuses = await Promise.all(['panguRepair', 'shennongRemedy', 'clusterBackup'].map((id) => runStatus(client, id)));
    expect(statuses).toEqual(['RUNNING', 'TERMINATED', 'TERMINATED']);
    expect((await openRuns(client, 'parallel')).filter((ms) => ms >= startedAtMs - 1_000)).toEqual([]);
    expect((await client.schedule.getHandle('backups').describe()).action.args).toEqual([{ to: '/backups' }]);
    expect(await client.schedule.getHandle('idle').describe()).toMatchObject({ state: { paused: true }, memo: { id: 'idle' } });

    const resumedAtMs = Date.now();
    await resumeSchedule(client, 'queued');
    await resumeSchedule(client, 'job-watching');
    for (const workflow of paused.workflows) await (workflow.type === 'fuxiJob' ? resumeWorkflow : terminateWorkflow)(client, workflow);
    expect(await Promise.all(['fuxiJob', 'dayuRollout'].map((id) => runStatus(client, id)))).toEqual(['RUNNING', 'TERMINATED']);
    const actions = async () => (await client.schedule.getHandle('queued').describe()).info.recentActions;
    await expect.poll(actions).toHaveLength(1);
    expect((await actions())[0]!.scheduledAt.getTime()).toBeGreaterThanOrEqual(resumedAtMs);
    expect(await pausedWork(client)).toMatchObject({ workflows: [], schedules: [{ scheduleId: 'backups' }, { scheduleId: 'parallel' }] });
  });
});

test('a resumed workflow runs to its end, whatever its workflow task was doing', async () => {
  const dir = await mkdtemp(join(tmpdir(), 'feitian-test-pause-'));
  onTestFinished(() => rm(dir, { recursive: true }));
  const workflowBundle = await bundleWorkflowCode({ workflowsPath: fileURLToPath(new URL('waiting-workflow.ts', import.meta.url)) });
  await withScratchTemporal(dir, join(dir, 'temporal.log'), async (client) => {
    const connection = await NativeConnection.connect({ address: (client.connection as Connection).options.address });
    const withWorker = async (work: () => Promise<unknown>) =>
      (await Worker.create({ connection, taskQueue, workflowBundle })).runUntil(work);
    const start = (workflowId: string) => client.workflow.start('waiting', { workflowId, taskQueue });
    const handles = [await start('idle'), await start('sticky')];
    await withWorker(() => Promise.all(handles.map((handle) => handle.query('isWaiting'))));
    await handles[1]!.signal('end');
    handles.push(await start('started'));
    await client.withDeadline(Date.now() + 70_000, () =>
      client.workflowService.pollWorkflowTaskQueue({ namespace: 'default', taskQueue: { name: taskQueue } }),
    );
    handles.push(await start('scheduled'));

    const { workflows } = await pauseWork(client, Date.now());
    expect(workflows).toHaveLength(handles.length);
    for (const workflow of workflows) await resumeWorkflow(client, workflow);
    for (const handle of handles) await handle.signal('end');
    await withWorker(() => Promise.all(handles.map((handle) => handle.result())));
    await connection.close();
  });
});

test('workflows that wait for their start time are terminated and named', async () => {
  const dir = await mkdtemp(join(tmpdir(), 'feitian-test-pause-'));
  onTestFinished(() => rm(dir, { recursive: true }));
  await withScratchTemporal(dir, join(dir, 'temporal.log'), async (client) => {
    await client.workflow.start('fuxiJob', { workflowId: 'delayed', taskQueue, startDelay: '30 days' });
    await client.workflow.start('fuxiJob', { workflowId: 'cron', taskQueue, cronSchedule: '0 0 29 2 *' });
    const due = await client.workflow.start('fuxiJob', { workflowId: 'due', taskQueue, startDelay: '1s' });
    await expect.poll(async () => (await due.describe()).raw.pendingWorkflowTask).toBeTruthy();
    const { workflows, unpausable } = await pauseWork(client, Date.now());
    expect([workflows.map(({ workflowId }) => workflowId), unpausable.sort()]).toEqual([['due'], ['cron', 'delayed']]);
    expect(await Promise.all(unpausable.map((id) => runStatus(client, id)))).toEqual(['TERMINATED', 'TERMINATED']);
  });
});

test('workflows are terminated and named if the server cannot pause them', async () => {
  const executable = { type: 'existing-path' as const, path: (await ensureTemporalCli()).path };
  const extraArgs = ['--dynamic-config-value', 'frontend.WorkflowPauseEnabled=false'];
  const server = await TestWorkflowEnvironment.createLocal({ server: { executable, extraArgs } });
  onTestFinished(() => server.teardown());
  await server.client.workflow.start('fuxiJob', { workflowId: 'bill', taskQueue });
  expect(await pauseWork(server.client, Date.now())).toEqual({ schedules: [], workflows: [], unpausable: ['bill'] });
  expect(await runStatus(server.client, 'bill')).toBe('TERMINATED');
});
