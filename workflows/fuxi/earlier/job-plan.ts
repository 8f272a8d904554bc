import type { Job } from '../../../services/fuxi/core/document/job.ts';
import { pullsImages } from '../../../services/fuxi/core/document/job.ts';
import { hasConnectionFields } from '../../../services/fuxi/core/document/task-connections.ts';
import { needsNewNodes } from '../../../services/fuxi/core/plan/node-version.ts';
import type { PlannedJob } from '../../../services/fuxi/core/plan/planned-job.ts';
import { maySkip } from '../../../services/fuxi/core/reuse/skipping.ts';
import type { JobActivities } from '../job-activities.ts';
import { callPlanner, waitAndPlan } from '../job-plan.ts';
import { type JobRun, PLAN_OPTIONS } from '../job-run.ts';
import { promote } from '../job-trial.ts';
import { local, runStep } from '../short-steps.ts';
import { has, readEarlyVersion } from '../version.ts';
import { needsCurrentWorker } from './old-histories.ts';

export async function plan(run: JobRun): Promise<void> {
  run.enter('planning', { updatesSearchAttribute: !has('quick-steps') || run.job.due !== undefined });
  readEarlyVersion();
  // The marker makes a rollback wait for this run.
  if (hasConnectionFields(run.job)) has('connections');
  if (needsNewNodes(run.job)) has('new-nodes');
  const { trial, promotes, keepReplacedMs } = run.job;
  if (trial || promotes || keepReplacedMs !== undefined) has('trials');
  if (promotes) await promote(run, promotes);
  run.maySkipTasks = maySkip(run.job) && has('skips-unchanged');
  await waitAndPlan(run, requestPlan);
}

const requestPlan = (run: JobRun): Promise<PlannedJob> =>
  runStep(PLAN_OPTIONS, (steps) => callPlanner(plannerOf(steps, run.job), run), {
    isLocal: has('short-steps') && !pullsImages(run.job),
    onFallback: () => has('quick-steps') && run.enter('planning'),
  });

/** These are all `planJob`, under names that older workers lack. A local activity can't reach those. */
const plannerOf = (steps: JobActivities, job: Job): JobActivities['planJob'] =>
  pullsImages(job)
    ? steps.planImageJob
    : steps !== local && (hasConnectionFields(job) || job.trial || job.promotes)
      ? steps.planConnectedJob
      : !needsCurrentWorker(job) || (steps === local && has('job-version-7'))
        ? steps.planJob
        : steps.planTableJob;
