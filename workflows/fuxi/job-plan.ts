/** Plans a job: its inputs, the instances of its tasks, and which tasks it takes from an earlier run. */

import { patched, workflowInfo } from '@temporalio/workflow';
import { pullsImages } from '../../services/fuxi/core/document/job.ts';
import type { PlannedJob } from '../../services/fuxi/core/plan/planned-job.ts';
import { maySkip } from '../../services/fuxi/core/reuse/skipping.ts';
import type { JobActivities } from './job-activities.ts';
import { stepPositionOf } from './job-lineage.ts';
import { conflictedRunOf } from './job-restart.ts';
import { type JobRun, PLAN_OPTIONS } from './job-run.ts';
import { waitForPrerequisites, watchDeadline } from './job-times.ts';
import { promote } from './job-trial.ts';
import { isShortFor, runStep } from './short-steps.ts';

type Planner = (run: JobRun) => Promise<PlannedJob>;

export async function plan(run: JobRun): Promise<void> {
  // Nobody can see the phase `planning` if the plan is made within this workflow task.
  run.enter('planning', { updatesSearchAttribute: run.job.due !== undefined });
  if (run.job.promotes) await promote(run, run.job.promotes);
  run.maySkipTasks = maySkip(run.job);
  await waitAndPlan(run, requestPlan);
}

/** Waits for the job's `after` first. In a retry, the tasks that the plan takes over from the failed run count as finished. */
export async function waitAndPlan(run: JobRun, planner: Planner): Promise<void> {
  const { trial, promotes } = run.job;
  if (run.job.due && !trial && !promotes) await watchDeadline(run.job, run.origin.identity);
  if (run.job.after && !promotes) {
    run.enter('waiting');
    run.state.recordDependencies(await waitForPrerequisites(run.signed), Date.now());
    run.timeoutStartMs = Date.now();
    run.enter('planning');
  }
  const planned = await planForThisRun(run, planner);
  run.usePlan(planned);
  const retryOf = conflictedRunOf(run) ?? run.job.retryOf ?? promotes;
  if (retryOf !== undefined) run.state.recordRetryOf(retryOf, planned.finished?.done ?? {}, Date.now());
  run.repairs = planned.finished?.repairs ?? 0;
}

/** If a user has reset the workflow in Temporal, its history has the plans of one or more earlier runs, so it plans again. */
async function planForThisRun(run: JobRun, planner: Planner): Promise<PlannedJob> {
  const { runId } = workflowInfo();
  for (let resets = 0; ; resets++) {
    const planned = await planner(run);
    run.plannedAtEvent = workflowInfo().historyLength + 1;
    run.inheritsPlan = planned.runId !== undefined && planned.runId !== runId;
    // Use the id of the run that made the plan, so that a further reset replays the same child workflow ids.
    if (resets > 0) run.childSuffix = `.${(planned.runId ?? runId).slice(-8)}`;
    // The marker tells a reset just after the plan from a later one, whose history goes on with that plan.
    if (!run.inheritsPlan || !patched(`plan-again-after-reset-${resets + 1}`)) return planned;
  }
}

const requestPlan: Planner = (run) =>
  runStep(PLAN_OPTIONS, (steps) => callPlanner(steps.planJob, run), {
    // A registry may take longer to answer than a local activity has.
    isLocal: !pullsImages(run.job) && isShortFor(run.job),
    onFallback: () => run.enter('planning'),
  });

export function callPlanner(planJob: JobActivities['planJob'], run: JobRun): Promise<PlannedJob> {
  const skips = run.maySkipTasks && { skips: run.state.skipsNothing ? ('nothing' as const) : ('unchanged' as const) };
  const input = {
    runId: workflowInfo().runId,
    job: run.signed,
    ...skips,
    continues: conflictedRunOf(run),
    definitions: run.state.definitions,
    step: stepPositionOf(run),
    ...(run.state.rereads.length > 0 && { rereads: run.state.rereads }),
    unsized: run.job.order.filter((name) => run.job.tasks[name]!.isUnsized),
  };
  const summary = `plan ${run.job.name}: inputs, splits, destinations`;
  return planJob.executeWithOptions({ summary }, [input]);
}
