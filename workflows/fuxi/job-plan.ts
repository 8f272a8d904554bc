/** Plans a job: its inputs, the instances of its tasks, and which tasks it takes from an earlier run. */

import { patched, workflowInfo } from '@temporalio/workflow';
import { pullsImages } from '../../services/fuxi/core/document/job.ts';
import { linkTables } from '../../services/fuxi/core/document/link-tables.ts';
import type { JobRun, PlannedRun } from '../../services/fuxi/core/job-master/job-run.ts';
import type { PlannedJob } from '../../services/fuxi/core/plan/planned-job.ts';
import { invalidDocument } from '../invalid-document.ts';
import { jobActivities, PLAN_OPTIONS } from './job-activities.ts';
import { stepPositionOf } from './job-lineage.ts';
import { showPhase } from './job-view.ts';
import { isShortFor, runStep } from './short-steps.ts';

const activities = jobActivities(PLAN_OPTIONS);

/** If a user has reset the workflow in Temporal, its history has the plans of one or more earlier runs, so it plans again. */
export async function planJob(run: JobRun, continues: string | undefined): Promise<PlannedRun> {
  for (let resets = 0; ; resets++) {
    const planned = await requestPlan(run, continues);
    const { runId: plannedBy = run.runId } = planned;
    // Use the id of the run that made the plan, so that a further reset replays the same child workflow ids.
    if (resets > 0) run.childSuffix = `.${plannedBy.slice(-8)}`;
    if (plannedBy === run.runId) return usePlan(run, planned);
    // The marker tells a reset just after the plan from a later one, whose history goes on with that plan.
    if (patched(`plan-again-after-reset-${resets + 1}`)) continue;
    run.inheritedPlanEvent = workflowInfo().historyLength + 1;
    return usePlan(run, planned);
  }
}

/** For a job that has failed before it had a plan. */
export async function planFailureTasks(run: JobRun): Promise<PlannedRun> {
  const request = { runId: run.runId, job: run.signed };
  return usePlan(run, await activities.planFailureTasks.executeWithOptions({ summary: 'plan the tasks that run on failure' }, [request]));
}

function requestPlan(run: JobRun, continues: string | undefined): Promise<PlannedJob> {
  const { job, state } = run;
  const request = {
    runId: run.runId,
    job: run.signed,
    ...(run.maySkipTasks && { skips: state.skipsNothing ? ('nothing' as const) : ('unchanged' as const) }),
    continues,
    definitions: state.definitions,
    step: stepPositionOf(run),
    ...(state.rereads.length > 0 && { rereads: state.rereads }),
    unsized: job.order.filter((name) => job.tasks[name]!.isUnsized),
  };
  const summary = `plan ${job.name}: inputs, splits, destinations`;
  return runStep(PLAN_OPTIONS, (steps) => steps.planJob.executeWithOptions({ summary }, [request]), {
    // A registry may take longer to answer than a local activity has.
    isLocal: !pullsImages(job) && isShortFor(job),
    onFallback: () => showPhase(run, 'planning'),
  });
}

function usePlan(run: JobRun, planned: PlannedJob): PlannedRun {
  const linked = linkTables(run.linkedJob, planned.links);
  if (!linked.ok) throw invalidDocument('InvalidJob', linked.problems);
  return run.usePlan(linked.job, planned, Date.now());
}
