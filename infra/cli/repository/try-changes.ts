/**
 * `feitian plan --try`: runs the changed jobs and those after them as trials, each on the outputs of the earlier ones. The diff must show the effect
 * of the edit alone, so the applied document runs first, on the same inputs, as the *baseline* to compare with.
 */

import { messageOf } from '../../../services/base/errors.ts';
import { timetableOf } from '../../../services/base/timetable.ts';
import type { JsonObject } from '../../../services/fuxi/core/schedule/job-dates.ts';
import { localTime } from '../../../services/fuxi/core/schedule/job-dates.ts';
import type { AffectedJob } from '../../../services/fuxi/repository-contract.ts';
import type { TrialDiff } from '../../../services/fuxi/trials-contract.ts';
import type { Temporal } from '../../connect/temporal.ts';
import { requireJob } from '../../operations/existing-job.ts';
import { resultOf, startDiff } from '../../operations/trials.ts';
import { shortId } from '../../temporal/start-workflow.ts';
import { finalProgress } from '../../temporal/stored-overview.ts';
import { findVisibleSchedule } from '../../temporal/visible-schedule.ts';
import { say } from '../../terminal/action.ts';
import type { PreparedJob } from '../fuxi/send-job.ts';
import { uploadPrograms } from '../fuxi/send-job.ts';
import { signerFor } from '../fuxi/sign-request.ts';
import { startJob } from '../fuxi/start-job.ts';
import type { LocalJob, LocatedPlan } from './requests.ts';
import { type TrialChoice, trialOf } from './trial-documents.ts';

export interface Trial {
  job: string;
  outcome: 'succeeded' | 'failed' | 'not tried';
  reason?: string;
  date?: string;
  id?: string;
  runId?: string;
  /** The trial of the applied document, with which it is compared. */
  baseline?: Trial | undefined;
  /** The mirrors of the job that have run alone, so that other trials can read them. */
  mirrors?: string[];
}

const AFTER_FAILURE = 'an earlier trial has failed';

interface TryOptions {
  dir: string;
  date?: string | undefined;
}

interface Trying {
  temporal: Temporal;
  jobs: readonly LocalJob[];
  plan: LocatedPlan;
  options: TryOptions;
  trials: Trial[];
  diff: TrialDiff;
}

export async function tryChanges(
  temporal: Temporal,
  jobs: readonly LocalJob[],
  plan: LocatedPlan,
  options: TryOptions,
): Promise<{ trials: Trial[]; diff: TrialDiff }> {
  const trying: Trying = { temporal, jobs, plan, options, trials: [], diff: { outputs: [], notes: [] } };
  for (const local of jobs) trying.trials.push(...(await tryOutdatedMirrors(trying, local)));
  for (const affected of plan.affected) trying.trials.push(await tryJob(trying, affected));
  return { trials: trying.trials, diff: trying.diff };
}

/** After a migration of its source, an unchanged mirror can't be read as published. It runs once, and both sides read that trial. */
async function tryOutdatedMirrors({ temporal, plan, options, diff }: Trying, local: LocalJob): Promise<Trial[]> {
  const job = local.document.name;
  const mirrors = (plan.unchangedMirrors ?? []).filter((each) => each.job === job && each.isOutdated).map(({ task }) => task);
  if (mirrors.length === 0) return [];
  const date = options.date ?? localTime(local.document.timezone, Date.now());
  const document = await trialOf(local.document, { date, readsTrials: [], runs: (task) => mirrors.includes(task) });
  if (typeof document === 'string') return [{ job, mirrors, outcome: 'not tried', reason: document }];
  diff.notes.push(`${job}: its copies lack tables or columns that the source has now, so the trials read new ones`);
  await uploadPrograms(local.programs, options.dir);
  return [{ ...(await runTrial(temporal, { document, source: local.source }, `the mirror of ${job}`)), job, mirrors }];
}

async function tryJob(trying: Trying, affected: AffectedJob): Promise<Trial> {
  const { temporal, jobs, plan, options, trials, diff } = trying;
  const { job } = affected;
  const notTried = (reason: string): Trial => ({ job, outcome: 'not tried', reason });
  const local = jobs.find(({ document }) => document.name === job);
  if (!local) return notTried('it is not in this repository');
  const ofMirrors = trials.filter(({ mirrors }) => mirrors);
  const earlier = trials.filter((trial) => !trial.mirrors && affected.after.includes(trial.job));
  const date = options.date ?? dateOfTrial(local.document, affected, earlier, plan.affected);
  const choiceOf = (read: readonly (Trial | undefined)[]): TrialChoice => ({
    date,
    readsTrials: [...ofMirrors, ...read].flatMap((trial) => trial?.runId ?? []),
    runs: (task) => !plan.unchangedMirrors?.some((each) => each.job === job && each.task === task),
  });
  const document = await trialOf(local.document, choiceOf(earlier));
  if (typeof document === 'string') return notTried(document);
  const reason = whyNotTried(affected, [...ofMirrors, ...earlier]);
  if (reason) return notTried(reason);

  for (const other of earlier.filter(({ outcome }) => outcome === 'not tried'))
    diff.notes.push(`${job} has read ${other.job} as it is published`);
  await uploadPrograms(local.programs, options.dir);
  const baseline = await tryApplied(trying, job, choiceOf(earlier.map((trial) => trial.baseline)));
  const trial = { ...(await runTrial(temporal, { document, source: local.source }, job)), job, date, baseline };
  if (trial.outcome !== 'succeeded') return trial;
  try {
    const { outputs, notes } = await compare(temporal, trial);
    diff.outputs.push(...outputs);
    diff.notes.push(...notes.map((note) => `${job}: ${note}`));
    return trial;
  } catch (error) {
    return { ...trial, outcome: 'failed', reason: messageOf(error) };
  }
}

/** The day of the trials that it reads, or else of its last success, which has left rows to compare with. */
function dateOfTrial(document: JsonObject, { lastDate }: AffectedJob, earlier: readonly Trial[], all: readonly AffectedJob[]): string {
  const latest = (dates: (string | undefined)[]): string | undefined => dates.filter(Boolean).sort().at(-1);
  const date =
    latest(earlier.map((trial) => trial.date)) ??
    lastDate ??
    latest(all.map((job) => job.lastDate)) ??
    localTime(document.timezone, Date.now());
  return lastDate && timetableOf(document).periodOf(lastDate) === timetableOf(document).periodOf(date) ? lastDate : date;
}

function whyNotTried({ sharedInputs: [shared] }: AffectedJob, earlier: readonly Trial[]): string | undefined {
  const failed = earlier.find(({ outcome, reason }) => outcome === 'failed' || reason === AFTER_FAILURE);
  if (failed) return AFTER_FAILURE;
  return shared && `several trials write ${shared}, and it could read only one of them`;
}

/** Runs the baseline. Undefined if the job has no schedule yet. */
async function tryApplied({ temporal, plan }: Trying, job: string, choice: TrialChoice): Promise<Trial | undefined> {
  const change = plan.jobs.find((each) => each.job === job);
  if (!change || change.kind === 'new') return undefined;
  const schedule = await findVisibleSchedule(temporal.client, change.from ?? job);
  if (!schedule) return undefined;
  const { user: _, ...applied } = schedule.document;
  const document = await trialOf(applied, choice);
  if (typeof document === 'string') return { job: schedule.name, outcome: 'not tried', reason: document };
  return runTrial(temporal, { document }, `the applied code of ${job}`);
}

async function runTrial(temporal: Temporal, prepared: PreparedJob, what: string): Promise<Trial> {
  const job = String(prepared.document.name);
  const id = shortId('try', job);
  const handle = await startJob(temporal, prepared, { id });
  say(`feitian: trying ${what} as the job ${id}`);
  try {
    await resultOf(handle);
    return { job, outcome: 'succeeded', id, runId: (await requireJob(temporal.client, id)).runId };
  } catch (error) {
    return { job, outcome: 'failed', id, reason: messageOf(error) };
  }
}

async function compare({ client, cluster }: Temporal, { id, baseline }: Trial): Promise<TrialDiff> {
  const run = await requireJob(client, id!);
  const against = baseline?.outcome === 'succeeded' ? baseline.id : undefined;
  const { outputs, notes } = await resultOf<TrialDiff>(await startDiff(client, run, signerFor(cluster), against));
  const { warnings = [] } = (await finalProgress(client.workflow.getHandle(id!), run.runId)) ?? {};
  const lacksBaseline = baseline && !against;
  const failure = lacksBaseline
    ? [`the applied code gives no rows now, so these are compared with the published ones: ${baseline.reason}`]
    : [];
  return { outputs, notes: [...failure, ...warnings, ...notes] };
}
