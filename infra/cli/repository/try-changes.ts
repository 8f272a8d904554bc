/** `feitian plan --try`: runs the changed jobs and those after them as trials, each on the outputs of the earlier ones. */

import { messageOf } from '../../../services/base/errors.ts';
import { describeProblems } from '../../../services/base/problems.ts';
import { timetableOf } from '../../../services/base/timetable.ts';
import { parseJob } from '../../../services/fuxi/core/document/document.ts';
import type { JsonObject } from '../../../services/fuxi/core/schedule/job-dates.ts';
import { localTime } from '../../../services/fuxi/core/schedule/job-dates.ts';
import type { AffectedJob } from '../../../services/fuxi/repository-contract.ts';
import type { TrialDiff } from '../../../services/fuxi/trials-contract.ts';
import type { Temporal } from '../../connect/temporal.ts';
import { requireJob } from '../../operations/existing-job.ts';
import { resultOf, startDiff } from '../../operations/trials.ts';
import { shortId } from '../../temporal/start-workflow.ts';
import { finalProgress } from '../../temporal/stored-overview.ts';
import { say } from '../../terminal/action.ts';
import type { PreparedJob } from '../fuxi/send-job.ts';
import { uploadPrograms } from '../fuxi/send-job.ts';
import { signerFor } from '../fuxi/sign-request.ts';
import { startJob } from '../fuxi/start-job.ts';
import type { LocalJob, LocatedPlan } from './requests.ts';

export interface Trial {
  job: string;
  outcome: 'succeeded' | 'failed' | 'not tried';
  reason?: string;
  date?: string;
  id?: string;
  runId?: string;
}

const AFTER_FAILURE = 'an earlier trial has failed';

interface TryOptions {
  dir: string;
  date?: string | undefined;
}

export async function tryChanges(
  temporal: Temporal,
  jobs: readonly LocalJob[],
  { affected }: LocatedPlan,
  options: TryOptions,
): Promise<{ trials: Trial[]; diff: TrialDiff }> {
  const [trials, diff]: [Trial[], TrialDiff] = [[], { outputs: [], notes: [] }];
  for (const each of affected) {
    const local = jobs.find(({ document }) => document.name === each.job);
    const earlier = trials.filter(({ job }) => each.after.includes(job));
    const date = local && (options.date ?? dateOfTrial(local.document, each, earlier, affected));
    // The jobs that it would wait for are the earlier trials, or have run for that date.
    const { after: _, ...fields }: JsonObject = local?.document ?? {};
    const readsTrials = earlier.flatMap(({ runId }) => runId ?? []);
    const document = { ...fields, date, trial: true, ...(readsTrials.length > 0 && { readsTrials }) };
    const reason = local ? whyNotTried(document, each, earlier) : 'it is not in this repository';
    if (reason) {
      trials.push({ job: each.job, outcome: 'not tried', reason });
      continue;
    }
    for (const { job } of earlier.filter(({ outcome }) => outcome === 'not tried'))
      diff.notes.push(`${each.job} has read ${job} as it is published`);
    await uploadPrograms(local!.programs, options.dir);
    const { found, ...trial } = await runTrial(temporal, { document, source: local!.source });
    trials.push({ job: each.job, date, ...trial });
    diff.outputs.push(...(found?.outputs ?? []));
    diff.notes.push(...(found?.notes ?? []).map((note) => `${each.job}: ${note}`));
  }
  return { trials, diff };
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

function whyNotTried(document: JsonObject, { sharedInputs: [shared] }: AffectedJob, earlier: readonly Trial[]): string | undefined {
  if (document.pipeline) return 'a pipeline has no trials';
  const failed = earlier.find(({ outcome, reason }) => outcome === 'failed' || reason === AFTER_FAILURE);
  if (failed) return AFTER_FAILURE;
  if (shared) return `several trials write ${shared}, and it could read only one of them`;
  const parsed = parseJob(document);
  return parsed.ok ? undefined : describeProblems(parsed.problems);
}

async function runTrial(temporal: Temporal, job: PreparedJob): Promise<Omit<Trial, 'job'> & { found?: TrialDiff }> {
  const [{ client, cluster }, id] = [temporal, shortId('try', String(job.document.name))];
  const handle = await startJob(temporal, job, { id });
  say(`feitian: trying ${job.document.name} as the job ${id}`);
  try {
    await resultOf(handle);
    const run = await requireJob(client, id);
    const { outputs, notes } = await resultOf<TrialDiff>(await startDiff(client, run, signerFor(cluster)));
    const { warnings = [] } = (await finalProgress(handle, run.runId)) ?? {};
    return { outcome: 'succeeded', id, runId: run.runId, found: { outputs, notes: [...warnings, ...notes] } };
  } catch (error) {
    return { outcome: 'failed', id, reason: messageOf(error) };
  }
}
