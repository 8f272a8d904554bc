/** Runs the jobs of one trial of `fuxiTry`: its baseline, the edited document, and their diff. */

import { CancellationScope, executeChild, ParentClosePolicy, proxyActivities, uuid4 } from '@temporalio/workflow';
import type { Activities } from '../../activities/index.ts';
import { jobSummary } from '../../services/fuxi/core/job-master/job-summary.ts';
import type { JsonObject } from '../../services/fuxi/core/schedule/job-dates.ts';
import { idAboutRun } from '../../services/fuxi/trials-contract.ts';
import type { PlannedSide, PlannedTrial, Trial, TryProgress } from '../../services/fuxi/try-contract.ts';
import { pageUrlOf } from '../page-links.ts';
import { rootCauseOf } from '../root-cause.ts';
import { fuxiDiff } from './fuxi-diff.ts';
import { fuxiJob } from './fuxi-job.ts';
import { PLAN_OPTIONS } from './job-activities.ts';

const { findLastRunId } = proxyActivities<Activities>(PLAN_OPTIONS);

const AFTER_FAILURE = 'an earlier trial has failed';
const parentClosePolicy = ParentClosePolicy.REQUEST_CANCEL;

/** Adds its rows and notes to the diff of `progress`, whose trials are the earlier ones. */
export async function runPlannedTrial(progress: TryProgress, { edited, applied, date, after, mirrors }: PlannedTrial): Promise<Trial> {
  const { trials, diff } = progress;
  const { job } = edited;
  if (mirrors) {
    if ('document' in edited)
      diff.notes.push(`${job}: its copies lack tables or columns that the source has now, so the trials read new ones`);
    return { ...(await runSide(progress, edited, `the mirror of ${job}`, [])).trial, mirrors };
  }
  const ofMirrors = trials.filter((trial) => trial.mirrors);
  const earlier = trials.filter((trial) => !trial.mirrors && after.includes(trial.job));
  if ('whyNot' in edited) return { job, outcome: 'not tried', reason: edited.whyNot };
  if ([...ofMirrors, ...earlier].some(({ outcome, reason }) => outcome === 'failed' || reason === AFTER_FAILURE))
    return { job, outcome: 'not tried', reason: AFTER_FAILURE };

  for (const other of earlier.filter(({ outcome }) => outcome === 'not tried'))
    diff.notes.push(`${job} has read ${other.job} as it is published`);
  const earlierBaselines = earlier.map((trial) => trial.baseline);
  const baseline = applied && (await runSide(progress, applied, `the applied code of ${job}`, [...ofMirrors, ...earlierBaselines])).trial;
  const ended = await runSide(progress, edited, job, [...ofMirrors, ...earlier]);
  const trial = { ...ended.trial, date, baseline };
  try {
    await compare(progress, trial, edited.document, ended.warnings);
    return trial;
  } catch (error) {
    return { ...trial, outcome: 'failed', reason: reasonOf(error) };
  }
}

/** @param read the trials whose outputs it reads, if they have succeeded */
async function runSide(
  { started }: TryProgress,
  side: PlannedSide,
  what: string,
  read: readonly (Trial | undefined)[],
): Promise<{ trial: Trial; warnings?: string[] | undefined }> {
  const { job } = side;
  if ('whyNot' in side) return { trial: { job, outcome: 'not tried', reason: side.whyNot } };
  const readsTrials = read.flatMap((trial) => trial?.runId ?? []);
  const document = { ...side.document, ...(readsTrials.length > 0 && { readsTrials }) };
  const id = `try-${job}-${uuid4().slice(0, 8)}`;
  started.push({ what, id });
  try {
    const { warnings } = await executeChild(fuxiJob, {
      workflowId: id,
      args: [document],
      memo: side.source ? { source: side.source } : {},
      parentClosePolicy,
      staticSummary: jobSummary(document, { label: 'Tasks and logs', url: pageUrlOf('job', { id }) }),
    });
    // A job that has restarted itself has another run id than at its start.
    const runId = await findLastRunId.executeWithOptions({ summary: 'find the run that has the outputs' }, [id]);
    return { trial: { job, outcome: 'succeeded', id, runId }, warnings };
  } catch (error) {
    return { trial: { job, outcome: 'failed', id, reason: reasonOf(error) } };
  }
}

/** Does nothing unless the trial has succeeded. */
async function compare(
  { diff }: TryProgress,
  { job, id, runId, baseline }: Trial,
  document: JsonObject,
  warnings: string[] = [],
): Promise<void> {
  if (id === undefined || runId === undefined) return;
  const against = baseline?.outcome === 'succeeded' ? baseline.id : undefined;
  const { quotaGroup, user } = document as { quotaGroup?: string; user?: string };
  const { outputs, notes } = await executeChild(fuxiDiff, {
    // The job's page looks for this id.
    workflowId: idAboutRun('diff', { workflowId: id, runId }),
    args: [{ job: id, runId, quotaGroup, user, against }],
    parentClosePolicy,
    staticSummary: `compare the trial ${id} with ${against ?? 'production'}`,
  });
  const fallback =
    baseline && !against ? [`the applied code gives no rows now, so these are compared with the published ones: ${baseline.reason}`] : [];
  diff.outputs.push(...outputs);
  const aboutJob = (note: string): string => `${job}: ${note}`;
  diff.notes.push(...[...fallback, ...warnings, ...notes].map(aboutJob));
  if (warnings.length > 0) diff.warnings = [...(diff.warnings ?? []), ...warnings.map(aboutJob)];
}

/** Throws if it is this workflow that is cancelled, and not only one of its jobs. */
function reasonOf(error: unknown): string {
  if (CancellationScope.current().consideredCancelled) throw error;
  const { type, name, message } = rootCauseOf(error) as Error & { type?: string };
  return `${type ?? name}: ${message}`;
}
