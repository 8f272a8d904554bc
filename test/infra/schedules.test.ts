import { TestWorkflowEnvironment } from '@temporalio/testing';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { createSchedule, removeSchedule, scheduleSpecOf, schedulesOf } from '../../infra/cli/ace/schedules.ts';
import { ensureTemporalCli } from '../../infra/setup/temporal.ts';
import { CRON_WORKFLOW_TYPE } from '../../services/ace/contract.ts';
import { eventually } from '../helpers/eventually.ts';

/** What Temporal makes of the calendars that it gets for the lines of a crontab. */
let temporal: TestWorkflowEnvironment;
beforeAll(async () => {
  const { path } = await ensureTemporalCli();
  temporal = await TestWorkflowEnvironment.createLocal({ server: { executable: { type: 'existing-path', path } } });
});
afterAll(() => temporal?.teardown());

const document = { cluster: 'local', application: 'shop', command: ['true'], user: 'ann' };

/** The first runs after a time, in UTC. */
async function runsAfter(startAt: string, cron: string): Promise<string[]> {
  const { schedule } = temporal.client;
  const action = { type: 'startWorkflow', workflowType: 'none', taskQueue: 'none' } as const;
  const made = await schedule.create({ scheduleId: cron, spec: { ...scheduleSpecOf(cron), startAt: new Date(startAt) }, action });
  const { nextActionTimes } = (await made.describe()).info;
  await made.delete();
  return nextActionTimes.slice(0, 3).map((time) => time.toISOString().slice(0, 16));
}

test.each([
  ['either of two days', '0 3 3 * 4', '2055-01-01', ['2055-01-03T03:00', '2055-01-07T03:00', '2055-01-14T03:00']],
  ['Sundays', '0 3 * * 7', '2055-01-01', ['2055-01-03T03:00', '2055-01-10T03:00', '2055-01-17T03:00']],
  ['leap days', '0 0 29 2 *', '2055-01-01', ['2056-02-29T00:00', '2060-02-29T00:00', '2064-02-29T00:00']],
  ['intervals', '@every 90m', '2055-01-01', ['2055-01-01T00:00', '2055-01-01T01:30', '2055-01-01T03:00']],
  ['a night without 2:30', 'CRON_TZ=Europe/Berlin 30 2 * * *', '2055-03-27', ['2055-03-27T01:30', '2055-03-28T01:00', '2055-03-29T00:30']],
  [
    'a night with two 1:30',
    'CRON_TZ=America/New_York 30 1 * * *',
    '2055-11-06',
    ['2055-11-06T05:30', '2055-11-07T07:00', '2055-11-08T06:30'],
  ],
  [
    'a Sunday without midnight',
    'CRON_TZ=America/Havana 0 0 * * 0',
    '2055-03-07T06:00',
    ['2055-03-14T05:00', '2055-03-21T04:00', '2055-03-28T04:00'],
  ],
  [
    'each hour of a night with two of them',
    'CRON_TZ=Europe/Berlin 0 * * * *',
    '2055-10-31',
    ['2055-10-31T00:00', '2055-10-31T01:00', '2055-10-31T02:00'],
  ],
])('Temporal starts a command on %s', async (_, cron, from, runs) => {
  expect(await runsAfter(`${from}${from.includes('T') ? '' : 'T00:00'}Z`, cron)).toEqual(runs);
});

test('a schedule catches up within minutes, and is listed with its next run', async () => {
  const { client } = temporal;
  const { id, next } = await createSchedule(client, '0 3 * * MON-FRI', document);
  expect((await client.schedule.getHandle(id).describe()).policies.catchupWindow).toBe(600_000);
  await eventually(async () =>
    expect(await schedulesOf(client, 'shop')).toEqual([
      { id, app: 'shop', cron: '0 3 * * MON-FRI', command: ['true'], next: next[0]!.toISOString() },
    ]),
  );
  await removeSchedule(client, id);
});

test('a schedule whose text Temporal has read is marked if cron would read it otherwise', async () => {
  const { client } = temporal;
  const action = { type: 'startWorkflow', workflowType: CRON_WORKFLOW_TYPE, taskQueue: 'none', args: [document] } as const;
  for (const cron of ['0 3 3 * 4', '0 3 * * 4'])
    await client.schedule.create({
      scheduleId: cron,
      spec: { cronExpressions: [cron] },
      action,
      memo: { app: 'old', cron, command: ['true'] },
    });
  await eventually(async () => {
    const found = await schedulesOf(client, 'old');
    expect(found.map(({ cron, differs }) => [cron, differs]).sort()).toEqual([
      ['0 3 * * 4', undefined],
      ['0 3 3 * 4', true],
    ]);
  });
});
