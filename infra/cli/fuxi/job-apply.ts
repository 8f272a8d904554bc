/** `feitian job apply` and `job schedule`: all documents are checked and uploaded, and then the workflow `fuxiApply` saves their schedules. */

import type { Client } from '@temporalio/client';
import { findWatchProblem } from '../../../activities/fuxi/repair/find-watch-problem.ts';
import { mapInParallel } from '../../../services/base/in-parallel.ts';
import { formerNamesOf } from '../../../services/fuxi/core/document/job-names.ts';
import { describeParameters } from '../../../services/fuxi/core/document/run-fields.ts';
import type { JsonObject } from '../../../services/fuxi/core/schedule/job-dates.ts';
import { onChangeOf } from '../../../services/fuxi/core/schedule/watched-inputs.ts';
import { groupsAbove } from '../../../services/shennong/core/job-message.ts';
import { readClusterFile, withClusterConnection } from '../../connect/cluster.ts';
import { shennongOf } from '../../connect/shennong.ts';
import type { Temporal } from '../../connect/temporal.ts';
import { withTemporal } from '../../connect/temporal.ts';
import { requireSchedule } from '../../operations/existing-job.ts';
import type { JobSchedule } from '../../temporal/job-schedules.ts';
import { revisionOf } from '../../temporal/job-schedules.ts';
import { describePausedRuns, planScheduleChange } from '../../temporal/skipped-runs.ts';
import { findVisibleSchedule } from '../../temporal/visible-schedule.ts';
import { say, UsageError, withNpxPrefix } from '../../terminal/action.ts';
import type { VerbOptions } from '../../terminal/answer.ts';
import { ask } from '../../terminal/ask.ts';
import { sanitizeLine, sanitizeText } from '../../terminal/sanitize.ts';
import { describeLocated } from '../repository/locate.ts';
import type { LocalJob, LocalRequest, LocatedPlan } from '../repository/requests.ts';
import { runApply } from '../repository/requests.ts';
import { checkJobs, readJobFiles } from './check-files.ts';
import { startBackfill } from './job-backfill.ts';
import type { DocumentTransform } from './job-document.ts';
import type { ValueOptions } from './job-values.ts';
import { withParametersAndDate } from './job-values.ts';
import { assertSchedulesAllowed } from './runnable-schedule.ts';
import type { ScheduleView } from './schedule-view.ts';
import { scheduleView } from './schedule-view.ts';
import { uploadPrograms } from './send-job.ts';

/** How long to wait for Shennong to list the notification recipients. */
const WAIT_MS_MAX = 5_000;

export async function applyFiles(
  files: readonly string[],
  options: VerbOptions & ValueOptions,
  withTimes: DocumentTransform = (same) => same,
): Promise<ScheduleView[]> {
  const { dir } = options;
  const cluster = await readClusterFile(dir);
  assertSchedulesAllowed(cluster);
  const jobs = await readJobFiles(files, cluster, (written, file) =>
    assertSchedulable(withParametersAndDate(withTimes(written), options), file),
  );
  return withTemporal(dir, async (client) => {
    for (const { document } of jobs) await assertWatchable(document);
    for (;;) {
      const plan = await checkAndUpload({ client, cluster }, jobs, dir);
      const views = await applyJobs({ client, cluster }, jobs, options, plan);
      if (views) return views;
      say('feitian: the schedules have changed since the check, so it is made again');
    }
  });
}

/** @returns undefined if the cluster can't check the jobs */
async function checkAndUpload(temporal: Temporal, jobs: LocalJob[], dir: string): Promise<LocatedPlan | undefined> {
  const plan = await checkJobs(temporal, jobs);
  if (!plan && jobs.some(({ document }) => formerNamesOf(document).length > 0))
    throw new Error('nothing is applied, because "renamedFrom" needs a current check by the cluster; try again');
  const problems = plan?.problems.filter(({ level }) => level !== 'unchecked') ?? [];
  const harms = problems.filter(({ cause }) => cause === 'harm');
  if (harms.length > 0) throw new UsageError(['nothing is applied', ...harms.map(describeLocated)].join('\n'));
  for (const problem of problems) say(describeLocated({ ...problem, level: 'warning' }));
  for (const { programs } of jobs) await uploadPrograms(programs, dir);
  return plan;
}

function assertSchedulable(document: JsonObject, file: string): JsonObject {
  if (!document.schedule) throw new UsageError(`${file} has no "schedule"; give the times with: feitian job schedule FILE "15 2 * * *"`);
  if (document.trial || document.promotes || document.rebuild)
    throw new UsageError(`${file} has "trial", "promotes" or "rebuild", which are for a single run; remove that`);
  if (document.date !== undefined) throw new UsageError(`${file} has a "date", which all runs would have; remove it`);
  return document;
}

/**
 * Saves the schedules of jobs whose programs are uploaded, and offers to make up for the runs that new times leave out.
 * @returns undefined if the schedules are no longer those of the plan
 */
export async function applyJobs(
  temporal: Temporal,
  jobs: LocalRequest['jobs'],
  options: VerbOptions,
  plan?: LocatedPlan,
): Promise<ScheduleView[] | undefined> {
  const { client } = temporal;
  const scheduled = await mapInParallel(
    jobs.filter(({ document }) => document.schedule),
    1,
    async ({ document }) => {
      const before = await findVisibleSchedule(client, document.name);
      const { leftOut = [] } = before ? await planScheduleChange(client, before, document) : {};
      return { name: document.name, before, leftOut };
    },
  );
  const result = await runApply(temporal, { jobs, force: true }, plan);
  if (!result && !plan) throw new Error('nothing is applied, because the schedules have changed meanwhile; try again');
  if (!result) return undefined;
  for (const { job, from, kind } of result.jobs) {
    if (kind === 'renamed') say(`feitian: ${job} takes over from ${from}`);
    if (kind === 'removed') say(`feitian: ${job} has no schedule any more`);
  }
  for (const note of result.notes) say(withNpxPrefix(`feitian: ${sanitizeText(note)}`));
  return await mapInParallel(scheduled, 1, async ({ name, before, leftOut }) => {
    if (before) sayReplaced(before);
    const schedule = await requireSchedule(client, name);
    if (leftOut.length > 0) await offerBackfill(client, schedule, leftOut, options);
    await warnIfNoRecipients(options.dir, schedule.document);
    return scheduleView(schedule);
  });
}

function sayReplaced(before: JobSchedule): void {
  const { name, document } = before;
  const repository = revisionOf(before);
  if (repository) say(`warning: ${name} belongs to the repository ${sanitizeLine(repository.name)}, whose next apply undoes this`);
  const values = describeParameters(document.parameters as object | undefined);
  say(`feitian: this replaces the schedule of ${name}${values === '' ? '' : `, which had ${values}`}`);
}

export async function assertWatchable(document: JsonObject): Promise<void> {
  if (!onChangeOf(document)) return;
  // Imported lazily, since no other document needs DuckDB.
  const { withJobAt } = await import('../../roles/sql-parser.ts');
  const problem = await withJobAt((jobAt) => findWatchProblem({ jobAt }, document));
  if (problem) throw new UsageError(`${document.name} is not applied: ${problem}`);
}

async function offerBackfill(client: Client, schedule: JobSchedule, dates: string[], { json }: VerbOptions): Promise<void> {
  if (!json && /^y(es)?$/.test((await ask(`Make up for the runs of ${schedule.name} now? [y/N]`)) ?? ''))
    await startBackfill(client, schedule, dates, 1);
}

export async function warnIfNoRecipients(dir: string, { name, quotaGroup = 'default' }: JsonObject): Promise<void> {
  const answer = await withClusterConnection(dir, (connection) => shennongOf(connection).teams({}, { timeoutMs: WAIT_MS_MAX })).catch(
    () => undefined,
  );
  if (!answer || answer.teams.some(({ group }) => groupsAbove(quotaGroup as string).includes(group))) return;
  process.stderr.write(withNpxPrefix(`feitian: nobody is told if ${name} fails; see: feitian job notify --help\n`));
}

/** Reports the runs that were skipped during a pause, and the command that backfills them. */
export async function reportSkippedRuns(client: Client, schedule: JobSchedule): Promise<void> {
  const text = await describePausedRuns(client, schedule);
  if (text) process.stderr.write(withNpxPrefix(`feitian: ${text}\n`));
}
