import { setTimeout as delay } from 'node:timers/promises';
import type { Client, WorkflowHandleWithFirstExecutionRunId } from '@temporalio/client';
import { type Command, Option } from 'commander';
import { shellWord } from '../../../services/base/shell-words.ts';
import { OVERLAPS } from '../../../services/fuxi/core/document/run-fields.ts';
import { onChangeOf } from '../../../services/fuxi/core/schedule/watched-inputs.ts';
import { triggerId } from '../../../services/fuxi/trigger-contract.ts';
import { onTemporal, type Temporal } from '../../connect/temporal.ts';
import { findSchedule, JOB_WORKFLOW_TYPE, type JobSchedule, jobSchedules, scheduleHandle } from '../../temporal/job-schedules.ts';
import { isPausedByRestore, resumeSchedule } from '../../temporal/paused-work.ts';
import { hasEnded, quotedForQuery, runStatus } from '../../temporal/running-workflows.ts';
import { say } from '../../terminal/action.ts';
import type { VerbOptions } from '../../terminal/answer.ts';
import { SKIPPED_RUNS_NOTICE } from '../backup/paused-view.ts';
import { expandDirectories } from '../repository/find-files.ts';
import { type StartOptions, startAndFollow, withWaitOptions } from '../shared/start-workflow.ts';
import { verb } from '../shared/verb.ts';
import { followJob } from './follow-job.ts';
import { applyFiles, reportSkippedRuns } from './job-apply.ts';
import type { DocumentTransform } from './job-document.ts';
import { type JsonObject, type ValueOptions, withSetOption } from './job-values.ts';
import { controllableSchedule } from './may-control.ts';
import { runnableSchedule } from './runnable-schedule.ts';
import { describeSchedule, type ScheduleView, scheduleTable, scheduleView } from './schedule-view.ts';

interface ScheduleOptions extends VerbOptions, ValueOptions {
  overlap?: string;
  catchUp?: string;
}

/** How long to wait for Temporal to start a run. */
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
      return applyFiles([file], options, withTimes).then(([applied]) => applied!);
    }, describeSchedule);

  withSetOption(
    verb(
      job,
      'apply <files...>',
      'make or change the schedules that documents have in "schedule"; if one is invalid, none is applied',
      'feitian job apply jobs/*.yaml',
      'feitian job apply jobs',
    ),
  ).answer(
    async (paths: string[], options: ScheduleOptions) => applyFiles(await expandDirectories(paths), options),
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
