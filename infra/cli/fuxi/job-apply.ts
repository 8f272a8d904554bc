/** `feitian job apply` and `job schedule`: all documents are checked and uploaded before the first schedule changes. */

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
import { pageUrlInWebUi, withTemporal } from '../../connect/temporal.ts';
import type { JobSchedule } from '../../temporal/job-schedules.ts';
import { applySchedule, editedRevisionOf, findSchedule } from '../../temporal/job-schedules.ts';
import { describeLeftOutRuns, describePausedRuns, describeRepeatedRun, planScheduleChange } from '../../temporal/skipped-runs.ts';
import { say, UsageError, withNpxPrefix } from '../../terminal/action.ts';
import type { VerbOptions } from '../../terminal/answer.ts';
import { ask } from '../../terminal/ask.ts';
import { sanitizeLine } from '../../terminal/sanitize.ts';
import { describeLocated } from '../repository/locate.ts';
import type { LocalJob, LocatedPlan } from '../repository/requests.ts';
import { runApply } from '../repository/requests.ts';
import { checkJobs, readJobFiles } from './check-files.ts';
import { startBackfill } from './job-backfill.ts';
import type { DocumentTransform } from './job-document.ts';
import type { ValueOptions } from './job-values.ts';
import { withParametersAndDate, withUser } from './job-values.ts';
import { assertSchedulesAllowed } from './runnable-schedule.ts';
import type { ScheduleView } from './schedule-view.ts';
import { scheduleView } from './schedule-view.ts';
import type { PreparedJob } from './send-job.ts';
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
    const plan = await checkJobs({ client, cluster }, jobs);
    const problems = plan?.problems.filter(({ level }) => level !== 'unchecked') ?? [];
    const harms = problems.filter(({ cause }) => cause === 'harm');
    if (harms.length > 0) throw new UsageError(['nothing is applied', ...harms.map(describeLocated)].join('\n'));
    for (const problem of problems) say(describeLocated({ ...problem, level: 'warning' }));
    for (const { programs } of jobs) await uploadPrograms(programs, dir);
    if (
      jobs.some(({ document }) => formerNamesOf(document).length > 0) &&
      (!plan || plan.jobs.some(({ from, parts }) => from || parts.includes('renamedFrom')))
    )
      return applyRenames({ client, cluster }, jobs, plan);
    // A job that lacks rights goes first, so that it is refused and audited before any other is applied.
    const isRefused = ({ document }: LocalJob): number =>
      Number(problems.some(({ job, cause }) => job === document.name && cause === 'rights'));
    return mapInParallel(
      jobs.toSorted((a, b) => isRefused(b) - isRefused(a)),
      1,
      (job) => applyJob(job, options),
    );
  });
}

function assertSchedulable(document: JsonObject, file: string): JsonObject {
  if (!document.schedule) throw new UsageError(`${file} has no "schedule"; give the times with: feitian job schedule FILE "15 2 * * *"`);
  if (document.trial || document.promotes || document.rebuild)
    throw new UsageError(`${file} has "trial", "promotes" or "rebuild", which are for a single run; remove that`);
  if (document.date !== undefined) throw new UsageError(`${file} has a "date", which all runs would have; remove it`);
  return document;
}

/** Only the cluster can move a job's days. */
async function applyRenames(temporal: Temporal, jobs: LocalJob[], plan: LocatedPlan | undefined): Promise<ScheduleView[]> {
  const result = plan && (await runApply(temporal, { jobs }, plan));
  if (!result) throw new Error('nothing is applied, because "renamedFrom" needs a current check by the cluster; try again');
  for (const { job, from } of result.jobs) if (from) say(`feitian: ${job} takes over from ${from}`);
  for (const note of result.notes) say(`feitian: ${note}`);
  return mapInParallel(jobs, 1, async ({ document }) => scheduleView((await findSchedule(temporal.client, document.name))!));
}

/** Creates or replaces a schedule. New times can skip runs (`leftOut`) or add an extra one (`repeated`); the user is told of both. */
export async function applyJob(sent: PreparedJob, options: VerbOptions): Promise<ScheduleView> {
  const { dir } = options;
  const applied = await withTemporal(dir, async (client, cluster) => {
    const name = sent.document.name as string;
    const before = await findSchedule(client, name);
    const { leftOut = [], repeated, kept = [] } = before ? await planScheduleChange(client, before, sent.document) : {};
    // If the schedule is paused, report its skipped runs now, because Temporal cannot list the old schedule's times after the change.
    if (before?.described.state.paused) await reportSkippedRuns(client, before);
    const repository = editedRevisionOf(before);
    if (repository) say(`warning: ${name} belongs to the repository ${sanitizeLine(repository.name)}, whose next apply undoes this`);
    const memo = { source: { ...sent.source, repository }, ...(kept.length > 0 ? { leftOut: kept } : {}) };
    await applySchedule(client, await withUser(sent.document, cluster, false), memo, pageUrlInWebUi(cluster, 'calendar', { job: name }));
    const values = describeParameters(before?.document.parameters as object | undefined);
    if (before) process.stderr.write(`feitian: this replaces the schedule of ${name}${values === '' ? '' : `, which had ${values}`}\n`);
    const schedule = (await findSchedule(client, name))!;
    if (repeated) say(`feitian: ${describeRepeatedRun(name, repeated)}`);
    if (leftOut.length > 0) await offerBackfill(client, schedule, leftOut, options);
    return schedule;
  });
  await warnIfNoRecipients(dir, applied.document);
  return scheduleView(applied);
}

export async function assertWatchable(document: JsonObject): Promise<void> {
  if (!onChangeOf(document)) return;
  // Imported lazily, since no other document needs DuckDB.
  const { withJobAt } = await import('../../roles/sql-parser.ts');
  const problem = await withJobAt((jobAt) => findWatchProblem({ jobAt }, document));
  if (problem) throw new UsageError(`${document.name} is not applied: ${problem}`);
}

async function offerBackfill(client: Client, schedule: JobSchedule, dates: string[], { json }: VerbOptions): Promise<void> {
  process.stderr.write(withNpxPrefix(`feitian: ${describeLeftOutRuns(schedule.name, dates)}\n`));
  if (!json && /^y(es)?$/.test((await ask('Do that now? [y/N]')) ?? '')) await startBackfill(client, schedule, dates, 1);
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
