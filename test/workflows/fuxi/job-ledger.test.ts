/** Jobs with their dates and records, on a real Temporal and Postgres. Their tasks are literals. */

import type { Client, ScheduleSpec, WorkflowFailedError } from '@temporalio/client';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { createScheduleActivities } from '../../../activities/fuxi/schedule/read-schedule.ts';
import type { Activities } from '../../../activities/index.ts';
import { scheduleProblems } from '../../../infra/cli/fuxi/schedule-health.ts';
import { scheduleTable, scheduleView } from '../../../infra/cli/fuxi/schedule-view.ts';
import { migrateDatabase } from '../../../infra/database.ts';
import { createJobRuns } from '../../../infra/temporal/job-runs.ts';
import { applySchedule, findSchedule, scheduleHandle, scheduleOptions } from '../../../infra/temporal/job-schedules.ts';
import { runStatus } from '../../../infra/temporal/running-workflows.ts';
import { readScheduleFields } from '../../../infra/temporal/schedule-fields.ts';
import { isBufferFull, planScheduleChange } from '../../../infra/temporal/skipped-runs.ts';
import { type OpenDatabase, openDatabase } from '../../../services/base/database.ts';
import { FEITIAN_QUEUE } from '../../../services/fuxi/contract.ts';
import { identityOf } from '../../../services/fuxi/core/schedule/run-identity.ts';
import type { JobProgress } from '../../../services/fuxi/progress-contract.ts';
import { failedOrLateJobs, recordJob } from '../../../services/shennong/job-records.ts';
import type { JobRecord } from '../../../services/shennong/jobs-contract.ts';
import { createEndRecorder } from '../../../services/shennong/record-ends.ts';
import { type Ledger, succeededJob } from '../../../services/shennong/succeeded-job.ts';
import { eventually } from '../../helpers/eventually.ts';
import { openStage, play, type Stage, succeed } from '../../helpers/fuxi-workflows.ts';
import { type TestPostgres, withPostgres } from '../../helpers/postgres.ts';
import { replayErrors } from '../../helpers/replay.ts';

let stage: Stage;
let client: Client;
let postgres: TestPostgres;
let database: OpenDatabase;
let ledger: Ledger;
let playing: Promise<unknown>;
let endPlay: () => void;
/** What the jobs were to echo, by their name. */
const echoed = new Map<string, string[]>();
/** A job that is to echo one of these words waits before it does. */
const held = new Set<string>();

beforeAll(async () => {
  [stage, postgres] = await Promise.all([openStage(['node-1']), withPostgres()]);
  await migrateDatabase(postgres.url);
  database = openDatabase(postgres.url);
  client = stage.environment.client;
  const [{ db }, jobRuns] = [database, createJobRuns(client)];
  ledger = { db, jobRuns, recordEnds: createEndRecorder(db, jobRuns, async (record) => void (await recordJob(db, record, 'local'))) };
  const plan = { tasks: { t: { instances: 1, bytes: [], preferred: [], nodes: [], inputBytes: 0, inputFiles: 0 } } };
  const words = new Map<string, string>();
  const more: Partial<Activities> = {
    ...createScheduleActivities({
      schedules: {
        fieldsOf: (id, timezone) => readScheduleFields(client, id, timezone),
        hasStarted: async (id) => (await runStatus(client, id)) !== undefined,
      },
      shennong: { teams: async () => ({ teams: [] }) },
    }),
    planBackfill: async ({ job, dates }) => ({
      runs: dates!.map((date) => ({ job: job.name, period: date, date, why: '', after: [] })),
      notes: [],
      jobs: [],
    }),
    async planJob({ runId, job }) {
      const word = (job.tasks.t!.program as { command: string[] }).command[1]!;
      if (held.has(word)) throw new Error('it is held');
      words.set(runId, word);
      return plan;
    },
    async cleanupJob({ runId, record }) {
      if (record) await recordJob(db, record, 'local');
      if (record && words.has(runId)) echoed.set(record.name, [...(echoed.get(record.name) ?? []), words.get(runId)!]);
      words.delete(runId);
      return undefined;
    },
  };
  await new Promise<void>((begun) => {
    playing = play(stage, { plan, runBatch: succeed, containers: 4, more }, () => {
      begun();
      return new Promise<void>((resolve) => {
        endPlay = resolve;
      });
    });
  });
});
afterAll(async () => {
  endPlay?.();
  await playing;
  await Promise.all([stage?.close(), database?.close()]);
  await postgres?.stop();
});

const job = (name: string, word: string, more = {}) => ({ name, tasks: { t: { run: { command: ['echo', word] } } }, ...more });
const start = (workflowId: string, document: unknown, more = {}, type = 'fuxiJob') =>
  client.workflow.start(type, { taskQueue: FEITIAN_QUEUE, workflowId, args: [document], ...more });
const ran = async (workflowId: string, document: unknown) => (await start(workflowId, document)).result();
const failureOf = (result: Promise<unknown>) =>
  result.then(
    () => expect.unreachable('it succeeded'),
    (error: WorkflowFailedError) => error.cause?.message,
  );
const asked = async (name: string, date: string, more = {}) => {
  const answer = await succeededJob(ledger, { name, date, parameters: {}, ownGroup: 'default', ...more });
  return answer.run?.workflowId ?? answer.why;
};
const troubles = async () => {
  await ledger.recordEnds();
  return (await failedOrLateJobs(ledger.db, { sinceMs: 0, limit: 100 })).jobs;
};

describe('the ledger', () => {
  const daily = { schedule: { cron: '15 2 * * *' } };

  it('has the days that a backfill has not reached yet, and each again when it has run', async () => {
    const dates = ['2025-03-01T02:15', '2025-03-02T02:15', '2025-03-03T02:15'];
    for (const date of dates) await ran(`old-${date}`, job('fill', 'old', { ...daily, date }));
    expect(await asked('fill', '2025-03-03')).toBe('old-2025-03-03T02:15');
    held.add('fill 2025-03-02');
    const backfill = await start('backfill-fill', { job: job('fill', 'fill {date}', daily), dates }, {}, 'fuxiBackfill');
    await eventually(async () => expect(await asked('fill', '2025-03-01')).toBe('fill-2025-03-01T02:15'));
    for (const day of ['2025-03-02', '2025-03-03']) expect(await asked('fill', day)).toBe(`fill-${day}T02:15 has not ended`);
    held.clear();
    await backfill.result();
    await eventually(async () => expect(await asked('fill', '2025-03-03')).toBe('fill-2025-03-03T02:15'));
  });

  it("neither uses nor mentions another team's job, unless its group is named", async () => {
    const theirs = job('shared-name', 'old', { ...daily, quotaGroup: 'ads' });
    await ran('theirs', { ...theirs, date: '2025-03-02' });
    await client.schedule.create({ ...scheduleOptions(theirs), state: { paused: true } });
    const request = { name: 'shared-name', date: '2025-03-02', parameters: {}, ownGroup: 'sales' };
    const withTeams = { ...ledger, teamOfGroup: async (group: string) => group };
    expect(await succeededJob(ledger, request)).toHaveProperty('run');
    expect(await succeededJob(withTeams, request)).toEqual({});
    expect(await succeededJob(withTeams, { ...request, group: 'ads' })).toHaveProperty('run');
  });

  let clockMs = 0;
  function recorded(document: object, date: string, outcome: JobRecord['outcome'], isCumulative = false): Promise<boolean> {
    const identity = identityOf({ ...document, date }, { plannedMs: 0, hasParent: false });
    const runId = JSON.stringify([document, date]);
    return recordJob(ledger.db, { ...identity, workflowId: date, runId, outcome, isCumulative, atMs: ++clockMs, reason: '' }, 'local');
  }

  it('counts a later cumulative run for failed and skipped days, until it is undone', async () => {
    const copy = { name: 'copy', ...daily };
    const days = () => Promise.all([1, 2, 4].map((day) => asked('copy', `2025-03-0${day}`)));
    await recorded(copy, '2025-03-01', 'failed');
    for (const day of ['2025-03-03', '2025-03-05']) await recorded(copy, day, 'done', true);
    for (const day of ['2025-03-05', '2025-03-06']) await recorded(copy, day, 'failed');
    expect(await days()).toEqual(Array(3).fill('2025-03-05'));
    await recorded(copy, '2025-03-05', 'cancelled');
    expect(await days()).toEqual(['2025-03-03', '2025-03-03', undefined]);
    await recorded(copy, '2025-03-03', 'cancelled');
    expect(await days()).toEqual(['2025-03-01 has failed', undefined, undefined]);
  });

  it('lets Friday stand for the weekend of a job that runs on weekdays', async () => {
    const weekdays = { name: 'weekdays', schedule: { cron: '0 2 * * 1-5' } };
    await recorded(weekdays, '2025-03-06', 'done');
    expect(await asked('weekdays', '2025-03-09')).toBe('it has no run for 2025-03-07');
    await recorded(weekdays, '2025-03-07', 'done');
    expect([await asked('weekdays', '2025-03-09'), await asked('weekdays', '2025-03-10')]).toEqual(['2025-03-07', undefined]);
  });

  it('needs no success with parameters that the schedule has corrected', async () => {
    const [wrong, right] = ['16', '19'].map((vat) => job('vat', 'x', { schedule: { cron: '0 0 29 2 *' }, parameters: { vat } }));
    for (const document of [wrong!, right!, right!]) await applySchedule(client, document);
    await recorded(wrong!, '2024-02-29', 'failed');
    await recorded(right!, '2024-02-29', 'done');
    expect(await asked('vat', '2024-02-29')).toBe('2024-02-29');
    await client.schedule.getHandle('job-vat').delete();
  });

  it('has the runs that wait in a schedule', async () => {
    await ran('once', job('queue', 'old', { ...daily, date: '2025-03-02' }));
    held.add('queue');
    const schedule = await client.schedule.create({ ...scheduleOptions(job('queue', 'queue', daily)), state: { paused: true } });
    await schedule.backfill({ start: new Date('2025-03-01'), end: new Date('2025-03-03'), overlap: 'BUFFER_ALL' });
    await eventually(async () => expect(await asked('queue', '2025-03-02')).toMatch(/^the run of 2025-03-02T02:15 .* has not ended/));
    held.clear();
    await eventually(async () => expect(await asked('queue', '2025-03-02')).toBe('queue-2025-03-02T02:15:00Z'));
    await schedule.delete();
  });

  it('has a run that no worker has read, and its end when it is terminated', async () => {
    const document = job('again', 'x', { date: '2025-03-01' });
    await ran('again-1', document);
    const second = await start('again-2', document, { taskQueue: 'nobody' });
    await eventually(async () => expect(await asked('again', '2025-03-01')).toBe('again-2 has not ended'));
    await second.terminate('a mistake');
    await eventually(async () => expect(await asked('again', '2025-03-01')).toBe('again-2 has failed'));
    await ran('again-3', { ...document, ...daily, date: '2025-03-01T09:00' });
    expect((await troubles()).filter(({ workflowId }) => workflowId === 'again-2')).toMatchObject([
      { reason: expect.stringMatching(/^the job was terminated in Temporal by .*: a mistake$/), isMended: true },
    ]);
  });

  it("takes another group's job only if it is named, or has the schedule of a name that the own group lacks", async () => {
    const theirs = job('load', 'x', { quotaGroup: 'research/search' });
    await ran('theirs', { ...theirs, date: '2025-03-01' });
    expect(await asked('load', '2025-03-01')).toMatch(/no run in the group default; .* write research\/search\/load$/);
    expect(await asked('load', '2025-03-01', { group: 'research/search' })).toBe('theirs');
    const schedule = await client.schedule.create({ ...scheduleOptions({ ...theirs, ...daily }), state: { paused: true } });
    expect(await asked('load', '2025-03-01')).toBe('theirs');
    await ran('ours', job('load', 'x', { date: '2025-02-01' }));
    expect(await asked('load', '2025-03-01')).toMatch(/no run in the group default/);
    await schedule.delete();
  });

  it('has jobs that ran into a time limit of Temporal, or whose document is invalid', async () => {
    held.add('endless');
    await start('execution-limit', job('limit', 'endless'), { workflowExecutionTimeout: '1s' });
    await start('run-limit', job('limit', 'endless'), { workflowRunTimeout: '1s' });
    await failureOf(ran('invalid', { name: 'a\0b', quotaGroup: 7, parameters: 'x', tasks: {} }));
    await failureOf(ran('no-document', 'text'));
    await eventually(async () =>
      expect(Object.fromEntries((await troubles()).map(({ workflowId, reason }) => [workflowId, reason]))).toMatchObject({
        'execution-limit': expect.stringContaining('execution timeout'),
        'run-limit': expect.stringContaining('run timeout'),
        invalid: expect.stringContaining('parameters'),
        'no-document': expect.any(String),
      }),
    );
  });
});

describe('a schedule of a Temporal client', () => {
  /** Starts its runs between two instants. @returns them, once there are so many */
  async function runsOf(document: { name: string }, spec: ScheduleSpec, [from, until]: [string, string], count = 1) {
    const action = { type: 'startWorkflow' as const, workflowType: 'fuxiJob', taskQueue: FEITIAN_QUEUE, args: [document] };
    const schedule = await client.schedule.create({ scheduleId: document.name, spec, action, state: { paused: true } });
    await schedule.backfill({ start: new Date(from), end: new Date(until), overlap: 'ALLOW_ALL' });
    await eventually(async () => expect((await schedule.describe()).info.recentActions).toHaveLength(count));
    const runs = (await schedule.describe()).info.recentActions.map((each) => client.workflow.getHandle(each.action.workflow.workflowId));
    await Promise.allSettled(runs.map((run) => run.result()));
    await schedule.delete();
    return runs;
  }
  const tokyo = { timezone: 'Asia/Tokyo', cronExpressions: ['15 2 * * *'] };
  const night: [string, string] = ['2025-03-03T12:00Z', '2025-03-03T20:00Z'];

  it('gives its jobs its day and its periods, also those without dates', async () => {
    const [run] = await runsOf(job('dated', '{date}', { parameters: {} }), tokyo, night);
    expect(echoed.get('dated')).toEqual(['2025-03-04']);
    expect((await run!.query<JobProgress>('progress')).notes).toEqual([expect.stringContaining('nobody is told')]);
    expect(await replayErrors({ workflowId: run!.workflowId, history: await run!.fetchHistory() })).toEqual([null]);
    await runsOf(job('undated', '{print}'), tokyo, night);
    await eventually(async () => expect(await asked('undated', '2025-03-04')).toMatch(/^undated-/));
    expect(await asked('undated', '2025-03')).toMatch(/^it has no run for 2025-03-01 and 29 more/);
  });

  it.each([
    ['plain', '{date}', {}, /timezone.* would stay plain text .*"Asia\/Tokyo"/],
    ['fixed', 'x', { date: '2020-01-01' }, /date.* would be the same in all runs/],
    ['unclear', 'x', { after: { jobs: ['load'] } }, /must say which run it means/],
  ])('fails a job that `feitian job` would refuse: %s', async (name, word, more, message) => {
    const [run] = await runsOf(job(name, word, more), { ...tokyo, cronExpressions: ['15 2,14 * * *'] }, night);
    expect(await failureOf(run!.result())).toMatch(message);
  });

  it('works once on an hour that comes twice, unless the job does not name hours', async () => {
    const [hourly, berlin] = [{ intervals: [{ every: '1h' as const }] }, { timezone: 'Europe/Berlin' }];
    const autumn: [string, string] = ['2025-10-25T23:30Z', '2025-10-26T02:30Z'];
    const [first, second] = await runsOf(job('hours', '{hour-1h}', berlin), hourly, autumn, 3);
    expect(echoed.get('hours')!.sort()).toEqual(['01', '02']);
    expect((await second!.query<JobProgress>('progress')).notes![0]).toContain(`${first!.workflowId} is the run for this time`);
    await runsOf(job('fresh', '{date}', berlin), hourly, autumn, 3);
    expect(echoed.get('fresh')).toHaveLength(3);
  });

  it('works once on a day on which Temporal starts the hour before the repeated one twice', async () => {
    const spec = { timezone: 'Europe/Berlin', cronExpressions: ['30 1 * * *'] };
    await runsOf(job('early', '{date}', { parameters: {} }), spec, ['2025-10-25T12:00Z', '2025-10-26T12:00Z'], 2);
    expect(echoed.get('early')).toEqual(['2025-10-26']);
  });

  it('keeps the only run of a time that comes twice, and warns of a time that the clock will skip', async () => {
    const spec = { timezone: 'Europe/Berlin', cronExpressions: ['30 2 * * *'] };
    const [run] = await runsOf(job('late', '{date}', { parameters: {} }), spec, ['2025-10-25T12:00Z', '2025-10-26T12:00Z']);
    expect(echoed.get('late')).toEqual(['2025-10-26']);
    expect((await run!.query<JobProgress>('progress')).notes![0]).toContain('will leave out the run of 2026-03-29T02:30');
  });
});

it('a job or a backfill that a Temporal client starts gets the warnings and refusals of `feitian job`', async () => {
  const notesOf = async (document: { name: string }) => {
    await ran(document.name, document);
    return (await client.workflow.getHandle(document.name).query<JobProgress>('progress')).notes;
  };
  expect(await notesOf(job('text', '{date}'))).toEqual([expect.stringContaining('stay plain text')]);
  expect(await notesOf(job('single', 'x', { schedule: { cron: '@daily' } }))).toEqual([expect.stringContaining('runs once')]);
  const refusal = async (word: string, dates: string[]) =>
    failureOf((await start('refused', { job: job('refused', word), dates }, {}, 'fuxiBackfill')).result());
  expect(await refusal('{dat}', ['2025-01-01'])).toMatch(/job\.tasks\.t\.run\.command/);
  expect(await refusal('x', ['2025-01-01', '2025-01-01T00:00', '2999-01-01'])).toMatch(/in the future.*twice/s);
});

describe('health', () => {
  const problemsOf = async (name: string) => (await scheduleProblems(client)).filter(({ problem }) => problem.includes(` ${name} `));

  it('names the run that a change of times has left out, also after another change, until it has run', async () => {
    // A zone in which it is about noon.
    const hours = new Date().getUTCHours() - 12;
    const timezone = `Etc/GMT${hours < 0 ? '' : '+'}${hours}`;
    const at = (hour: number) => job('moved', 'x', { timezone, schedule: { cron: `0 ${hour} * * *` } });
    const move = async (hour: number) => {
      const { leftOut, kept } = await planScheduleChange(client, (await findSchedule(client, 'moved'))!, at(hour));
      await applySchedule(client, at(hour), { leftOut: kept });
      await eventually(async () => expect((await findSchedule(client, 'moved'))!.document).toEqual(at(hour)));
      return leftOut;
    };
    await applySchedule(client, at(18));
    expect(await move(6)).toEqual([expect.stringMatching(/T06:00$/)]);
    await move(18);
    expect(await problemsOf('moved')).toEqual([]);
    const [date] = await move(6);
    expect(await move(7)).toEqual([]);
    await eventually(async () => expect(await problemsOf('moved')).toMatchObject([{ advice: expect.stringMatching(/--from \S+T07:00 /) }]));
    await ran('moved-by-hand', { ...at(7), date: date!.slice(0, 10) });
    await eventually(async () => expect(await problemsOf('moved')).toEqual([]));
    await scheduleHandle(client, 'moved').delete();
  });

  it('names a run that the schedule of a Temporal client has skipped', async () => {
    const action = { type: 'startWorkflow' as const, workflowType: 'fuxiJob', taskQueue: 'nobody', args: [job('skips', 'x')] };
    const schedule = await client.schedule.create({ scheduleId: 'skips', spec: { intervals: [{ every: '1s' }] }, action });
    await eventually(async () => expect(await problemsOf('skips')).toMatchObject([{ advice: expect.stringContaining('"date"') }]));
    await schedule.delete();
  });

  it('counts the runs that Temporal has dropped from a full buffer as left out', async () => {
    await applySchedule(client, job('full', 'x', { schedule: { cron: '@yearly' } }));
    const schedule = (await findSchedule(client, 'full'))!;
    expect(isBufferFull(schedule)).toBe(false);
    // It takes Temporal minutes to fill one.
    Object.assign(schedule.described.raw.info!, { bufferSize: 1_000, bufferDropped: 3 });
    expect(isBufferFull(schedule)).toBe(true);
    expect(scheduleTable([scheduleView(schedule)])).toContain('full has left out 3 runs because 1,000 were waiting');
  });
});
