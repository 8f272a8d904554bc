import { setTimeout as delay } from 'node:timers/promises';
import type { Client, WorkflowHandleWithFirstExecutionRunId } from '@temporalio/client';
import { type Command, Option } from 'commander';
import { shellWord } from '../../../services/base/shell-words.ts';
import { timetableOf } from '../../../services/base/timetable.ts';
import type { Job } from '../../../services/fuxi/core/document/job.ts';
import { describeParameters, OVERLAPS } from '../../../services/fuxi/core/document/run-fields.ts';
import { onChangeOf, watchedDays } from '../../../services/fuxi/core/schedule/watched-inputs.ts';
import { triggerId } from '../../../services/fuxi/trigger-contract.ts';
import { groupsAbove } from '../../../services/shennong/core/job-message.ts';
import { readClusterFile, withClusterConnection } from '../../connect/cluster.ts';
import { shennongOf } from '../../connect/shennong.ts';
import { onTemporal, pageUrlInWebUi, type Temporal, withTemporal } from '../../connect/temporal.ts';
import { withSources } from '../../repair/sources.ts';
import { watchProblem } from '../../repair/watch-problem.ts';
import {
  applySchedule,
  findSchedule,
  JOB_WORKFLOW_TYPE,
  type JobSchedule,
  jobSchedules,
  lastRunMs,
  scheduleHandle,
  timesWithoutRun,
} from '../../temporal/job-schedules.ts';
import { isPausedByRestore, resumeSchedule } from '../../temporal/paused-work.ts';
import { hasEnded, quotedForQuery, runStatus } from '../../temporal/running-workflows.ts';
import { planScheduleChange } from '../../temporal/skipped-runs.ts';
import { say, UsageError, withNpxPrefix } from '../../terminal/action.ts';
import type { VerbOptions } from '../../terminal/answer.ts';
import { ask } from '../../terminal/ask.ts';
import { quantity } from '../../terminal/units.ts';
import { SKIPPED_RUNS_NOTICE } from '../backup/paused-view.ts';
import { type StartOptions, startAndFollow, withWaitOptions } from '../shared/start-workflow.ts';
import { verb } from '../shared/verb.ts';
import { followJob } from './follow-job.ts';
import { registerBackfill, startBackfill } from './job-backfill.ts';
import type { DocumentTransform } from './job-document.ts';
import { type JsonObject, type ValueOptions, withParametersAndDate, withSetOption, withUser } from './job-values.ts';
import { controllableSchedule } from './may-control.ts';
import { assertSchedulesAllowed, runnableSchedule } from './runnable-schedule.ts';
import { backfillCommand, describeSchedule, type ScheduleView, scheduleTable, scheduleView } from './schedule-view.ts';
import { type PreparedJob, prepareJob } from './send-job.ts';

interface ScheduleOptions extends VerbOptions, ValueOptions {
  overlap?: string;
  catchUp?: string;
}

/** How long to wait for Temporal to start a run, and for Shennong to list the notification recipients. */
const WAIT_MS_MAX = 5_000;

/** `feitian job schedule`, `apply` and `schedules …`: jobs as Temporal Schedules. `described` is Temporal's description of a schedule. */
export function registerSchedules(job: Command): void {
  withSetOption(
    verb(
      job,
      'schedule <file> [cron]',
      'run a job at certain times, such as every night; it replaces the schedule of a job with the same name',
      'feitian job schedule report.yaml "15 2 * * *" --timezone Europe/Berlin',
    ),
  )
    .option('--timezone <zone>', 'time zone of the schedule and of {date} (default: that of the document, or UTC)')
    .addOption(new Option('--overlap <rule>', 'what a run does while the one before has not ended (default: wait)').choices(OVERLAPS))
    .option('--catch-up <time>', 'how late a run may start that was missed (default: 7d)')
    .answer((file: string, cron: string | undefined, options: ScheduleOptions) => {
      const { overlap, catchUp } = options;
      const given = Object.entries({ cron, overlap, catchUp }).filter(([, value]) => value !== undefined);
      const withTimes: DocumentTransform = (document) =>
        given.length === 0 ? document : { ...document, schedule: { ...(document.schedule as JsonObject), ...Object.fromEntries(given) } };
      return applyFile(file, options, withTimes);
    }, describeSchedule);

  withSetOption(
    verb(job, 'apply <files...>', 'make or change the schedules that documents have in "schedule"', 'feitian job apply jobs/*.yaml'),
  ).answer(
    async (files: string[], options: ScheduleOptions) => {
      const applied: ScheduleView[] = [];
      for (const file of files) {
        const rejectDuplicate: DocumentTransform = (document) => {
          if (!applied.some(({ name }) => name === document.name)) return document;
          throw new UsageError(`${file} is not applied, nor are the files after it: an earlier one has the name ${document.name} too`);
        };
        applied.push(await applyFile(file, options, rejectDuplicate));
      }
      return applied;
    },
    (applied) => applied.map(describeSchedule).join('\n'),
  );

  const schedules = verb(job, 'schedules', 'list the schedules, when they run next, and how their last runs went', 'feitian job schedules')
    .enablePositionalOptions()
    .run(onTemporal, ({ client }) => list(client), scheduleTable);

  verb(
    schedules,
    'pause <job>',
    'start no more runs; those that wait, or fall into the pause, are left out',
    'feitian job schedules pause report',
  ).run(
    onTemporal,
    async (temporal, name: string) => {
      const schedule = await controllableSchedule(temporal, name);
      await scheduleHandle(temporal.client, name).pause();
      await reportSkippedRuns(temporal.client, schedule);
      return scheduleView((await findSchedule(temporal.client, name))!);
    },
    describeSchedule,
  );

  verb(schedules, 'resume <job>', 'go on after a pause, and say which runs were left out', 'feitian job schedules resume report').run(
    onTemporal,
    async (temporal, name: string) => {
      const schedule = await runnableSchedule(temporal, name);
      if (!schedule.described.state.paused) return scheduleView(schedule);
      if (isPausedByRestore(schedule.described.state) && !onChangeOf(schedule.document)) say(`feitian: ${SKIPPED_RUNS_NOTICE}`);
      else await reportSkippedRuns(temporal.client, schedule);
      await resumeSchedule(temporal.client, schedule.described.scheduleId);
      return scheduleView((await findSchedule(temporal.client, name))!);
    },
    describeSchedule,
  );

  withWaitOptions(verb(schedules, 'run <job>', 'run it now, also while it is paused', 'feitian job schedules run report --watch')).answer(
    (job: string, options: StartOptions) => startAndFollow(options, (client, cluster) => runNow({ client, cluster }, job), followJob),
  );

  registerBackfill(schedules);

  verb(schedules, 'remove <job>', 'remove a schedule; a run under way goes on', 'feitian job schedules remove report').run(
    onTemporal,
    async (temporal, name: string) => {
      await controllableSchedule(temporal, name);
      await scheduleHandle(temporal.client, name).delete();
      return { name, removed: true };
    },
    ({ name }) => `the schedule of ${name} is removed`,
  );
}

async function applyFile(file: string, options: ScheduleOptions, withTimes: DocumentTransform): Promise<ScheduleView> {
  const { dir } = options;
  assertSchedulesAllowed(await readClusterFile(dir));
  const sent = await prepareJob(file, dir, (written) => {
    const document = withParametersAndDate(withTimes(written), options);
    if (!document.schedule) throw new UsageError(`${file} has no "schedule"; give the times with: feitian job schedule FILE "15 2 * * *"`);
    if (document.trial || document.promotes)
      throw new UsageError(`${file} has "trial" or "promotes", which are for a single run; remove that`);
    if (document.date !== undefined) throw new UsageError(`${file} has a "date", which all runs would have; remove it`);
    return document;
  });
  return applyJob(sent, options);
}

/** Creates or replaces a schedule. New times can skip runs (`leftOut`) or add an extra one (`repeated`); the user is told of both. */
export async function applyJob(sent: PreparedJob, options: VerbOptions): Promise<ScheduleView> {
  const { dir } = options;
  const applied = await withTemporal(dir, async (client, cluster) => {
    const name = sent.document.name as string;
    const before = await findSchedule(client, name);
    if (onChangeOf(sent.document)) await assertWatchable(client, dir, sent.document);
    const { leftOut = [], repeated, kept = [] } = before ? await planScheduleChange(client, before, sent.document) : {};
    // If the schedule is paused, report its skipped runs now, because Temporal cannot list the old schedule's times after the change.
    if (before?.described.state.paused) await reportSkippedRuns(client, before);
    const memo = { source: sent.source, ...(kept.length > 0 ? { leftOut: kept } : {}) };
    await applySchedule(client, await withUser(sent.document, cluster, false), memo, pageUrlInWebUi(cluster, 'calendar', { job: name }));
    const values = describeParameters(before?.document.parameters as object | undefined);
    if (before) process.stderr.write(`feitian: this replaces the schedule of ${name}${values === '' ? '' : `, which had ${values}`}\n`);
    const schedule = (await findSchedule(client, name))!;
    if (repeated) say(`feitian: ${name} has run at its old time already, and the change adds a run at ${repeated}`);
    if (leftOut.length > 0) await offerBackfill(client, schedule, leftOut, options);
    return schedule;
  });
  await warnIfNoRecipients(dir, applied.document);
  return scheduleView(applied);
}

function assertWatchable(client: Client, dir: string, document: JsonObject): Promise<void> {
  return withSources(client, dir, async ({ jobAt }) => {
    const jobs: Job[] = [];
    for (const day of watchedDays(document, Date.now())) jobs.push(await jobAt(document, day));
    const problem = watchProblem(document, jobs);
    if (problem) throw new UsageError(`${document.name} is not applied: ${problem}`);
  });
}

async function offerBackfill(client: Client, schedule: JobSchedule, dates: string[], { json }: VerbOptions): Promise<void> {
  const { name } = schedule;
  const why = `the change leaves out ${quantity(dates.length, 'run')} of ${name}, because the new time ${dates.at(-1)} has passed`;
  process.stderr.write(withNpxPrefix(`feitian: ${why}; to make up for that: feitian ${backfillCommand(name, dates[0]!, dates.at(-1)!)}\n`));
  if (!json && /^y(es)?$/.test((await ask('Do that now? [y/N]')) ?? '')) await startBackfill(client, schedule, dates, 1);
}

async function warnIfNoRecipients(dir: string, { name, quotaGroup = 'default' }: JsonObject): Promise<void> {
  const answer = await withClusterConnection(dir, (connection) => shennongOf(connection).teams({}, { timeoutMs: WAIT_MS_MAX })).catch(
    () => undefined,
  );
  if (!answer || answer.teams.some(({ group }) => groupsAbove(quotaGroup as string).includes(group))) return;
  process.stderr.write(withNpxPrefix(`feitian: nobody is told if ${name} fails; see: feitian job notify --help\n`));
}

/** Reports the runs that were skipped during a pause, and the command that backfills them. */
async function reportSkippedRuns(client: Client, schedule: JobSchedule): Promise<void> {
  const { name, document } = schedule;
  const timetable = timetableOf(document);
  const dates = (await timesWithoutRun(client, schedule, lastRunMs(schedule), Date.now())).map((ms) => timetable.dateAt(ms));
  if (dates.length === 0) return;
  const advice = `to make up for that: feitian ${backfillCommand(name, dates[0]!, dates.at(-1)!)}`;
  process.stderr.write(withNpxPrefix(`feitian: the pause leaves out ${quantity(dates.length, 'run')} of ${name}; ${advice}\n`));
}

async function list(client: Client): Promise<ScheduleView[]> {
  const shown = (await jobSchedules(client)).map(async (schedule) => {
    const id = await lastRunId(client, schedule);
    if (id === undefined) return scheduleView(schedule);
    return { ...scheduleView(schedule), last: { id, status: (await runStatus(client, id))?.toLowerCase() ?? 'unknown' } };
  });
  return Promise.all(shown);
}

async function lastRunId(client: Client, { name, document, described }: JobSchedule): Promise<string | undefined> {
  if (!onChangeOf(document)) return described.info.recentActions.at(-1)?.action.workflow.workflowId;
  const query = `WorkflowType = '${JOB_WORKFLOW_TYPE}' AND FeitianJobName = ${quotedForQuery(name)}`;
  for await (const { workflowId } of client.workflow.list({ query, pageSize: 1 })) return workflowId;
  return undefined;
}

/** Triggers a run through the schedule, so that its overlap policy applies. */
async function runNow(temporal: Temporal, name: string): Promise<WorkflowHandleWithFirstExecutionRunId> {
  const { info, policies } = (await runnableSchedule(temporal, name)).described;
  const [running] = info.runningActions;
  if (running && (policies.overlap === 'BUFFER_ALL' || policies.overlap === 'SKIP'))
    throw new Error(`a run of ${name} has not ended; see it with: feitian job watch ${shellWord(running.workflow.workflowId)}`);
  if (!hasEnded(await runStatus(temporal.client, triggerId(name))))
    throw new Error(`a run of ${name} has not ended; see: feitian job days ${name}`);
  const handle = scheduleHandle(temporal.client, name);
  await handle.trigger(policies.overlap);
  for (const untilMs = performance.now() + WAIT_MS_MAX; performance.now() < untilMs; await delay(100)) {
    const now = (await handle.describe()).info;
    if (now.numActionsTaken === info.numActionsTaken) continue;
    const { workflowId, firstExecutionRunId } = now.recentActions.at(-1)!.action.workflow;
    return Object.assign(temporal.client.workflow.getHandle(workflowId), { firstExecutionRunId });
  }
  throw new Error(`the run of ${name} is asked for, but has not started yet; look for it with: feitian job list`);
}
