/** Plans a task whose predecessors are done, in the cheapest way that its inputs allow. */

import { workflowInfo } from '@temporalio/workflow';
import { areCountable } from '../../services/fuxi/core/document/checks.ts';
import { encodeTask } from '../../services/fuxi/core/document/encoding.ts';
import { shuffleSourcesOf } from '../../services/fuxi/core/document/inputs.ts';
import type { Task } from '../../services/fuxi/core/document/job.ts';
import { rereadsForRebuild } from '../../services/fuxi/core/document/merge-fields.ts';
import { plannedSourcesOf } from '../../services/fuxi/core/document/task-graph.ts';
import { type PlannedRun, storedOutputOf, tableOf } from '../../services/fuxi/core/job-master/job-run.ts';
import { type KeyStepRequest, stageNameOf } from '../../services/fuxi/core/plan/key-stages.ts';
import { planStep, readsStorage, writtenTablePath } from '../../services/fuxi/core/plan/plan-step.ts';
import type { TaskPlan } from '../../services/fuxi/core/plan/planned-job.ts';
import { isSmallOutput, SMALL_BYTES_MAX } from '../../services/fuxi/core/plan/small-tasks.ts';
import { lastRunOf } from '../../services/fuxi/core/reuse/kept-outputs.ts';
import { isFresh } from '../../services/fuxi/core/reuse/skipping.ts';
import { asksForOrder, whyKeepsOrder } from '../../services/fuxi/differences-contract.ts';
import type { KeyedQueryHints } from '../../services/fuxi/keyed-query-contract.ts';
import type { JobActivities } from './job-activities.ts';
import { PLAN_OPTIONS } from './job-activities.ts';
import { runStep } from './short-steps.ts';

export async function planDeferred(run: PlannedRun, task: Task): Promise<TaskPlan> {
  const plan = planFromSmallTable(run, task);
  if (plan) return plan;
  const hasPassedInAttempt = task.checksOf !== undefined && run.smallTables.get(task.checksOf)?.hasPassedChecks;
  return runStep(PLAN_OPTIONS, (steps) => callTaskPlanner(steps.planDeferredTask, run, task, { hasPassedInAttempt }), {
    isLocal: hasSmallInput(run, task),
  });
}

/** These can all use the same containers. */
export const isSmallQuery = (run: PlannedRun, task: Task): boolean =>
  task.program.kind === 'sql' &&
  Object.keys({ ...task.labels, ...task.resources.virtual, ...task.resources.slots }).length === 0 &&
  task.isUnsized === true &&
  run.planned.tasks[task.name]!.instances === 1 &&
  hasSmallInput(run, task);

/** False if the size is not known yet. */
export function hasSmallInput({ planned, state }: PlannedRun, task: Task): boolean {
  const { isDeferred, inputBytes, tableBytes = inputBytes } = planned.tasks[task.name]!;
  if (task.inputs.input?.kind === 'shuffle' || task.forEach || (isDeferred && readsStorage(task))) return false;
  return isDeferred ? plannedSourcesOf(task).every((name) => isSmallOutput(state.taskProgress(name))) : tableBytes <= SMALL_BYTES_MAX;
}

function planFromSmallTable(run: PlannedRun, task: Task): TaskPlan | undefined {
  const deferred = run.planned.tasks[task.name]!;
  const table = deferred.stepAfter !== undefined && run.smallTables.get(deferred.stepAfter);
  if (!table) return undefined;
  const path = writtenTablePath(workflowInfo().runId, tableOf(run, deferred.stepAfter!));
  const planned = planStep(task, deferred, path, table);
  return planned ? { tasks: { [task.name]: planned } } : undefined;
}

type PlanRequest = Parameters<JobActivities['planDeferredTask']>[0];
type PlanOptions = { keyStep?: KeyStepRequest; whyWhole?: string };

export function callTaskPlanner(
  planner: JobActivities['planDeferredTask'],
  run: PlannedRun,
  task: Task,
  hints: PlanRequest['hints'],
  options: PlanOptions = {},
): Promise<TaskPlan> {
  const name = options.keyStep ? stageNameOf(task.name, options.keyStep.step) : task.name;
  return planner.executeWithOptions({ summary: `plan ${name}: its inputs and instances` }, [planRequestOf(run, task, hints, options)]);
}

/** It has the tables of the sources that are finished. */
export function planRequestOf(
  run: PlannedRun,
  task: Task,
  hints?: PlanRequest['hints'],
  { keyStep, whyWhole }: PlanOptions = {},
): PlanRequest {
  const { tasks: planned, kept } = run.planned;
  const ranIn = (name: string): [string, string] => [name, lastRunOf(planned[name]!.skipping, workflowInfo().runId)];
  const sources = shuffleSourcesOf(task).map((name) => ({
    name,
    output: run.job.tasks[name]!.output,
    ...planned[name]!,
  }));
  const finished = plannedSourcesOf(task).filter((name) => run.state.isFinished(name));
  return {
    runId: workflowInfo().runId,
    task: encodeTask(task),
    deferred: planned[task.name]!,
    shuffleSources: sources.map(({ name, output, instances, inputBytes }) => ({ name, output, instances, inputBytes })),
    tables: Object.fromEntries(finished.map((name) => [name, tableOf(run, name)])),
    secrets: run.secrets,
    shared: run.sharedFiles,
    trials: run.job.readsTrials,
    ...(keyStep && { keyStep }),
    ...(task.queryKey && { keyed: keyedQueryHints(run, task, whyWhole) }),
    hints: {
      isUnsized: task.isUnsized,
      checks: task.checks && areCountable(task.checks) ? task.checks : undefined,
      // The check of an export is no task of the document.
      isFresh:
        Object.hasOwn(run.linkedJob.tasks, task.name) && (isFresh(run.linkedJob, task.name) || rereadsForRebuild(run.linkedJob, task.name)),
      ...hints,
    },
    ...(asksForOrder(run.linkedJob, task) && { keepsOrder: true }),
    ...(planned[task.name]!.skipping ? { kept: { ...kept!, ranIn: Object.fromEntries((task.needs ?? []).map(ranIn)) } } : {}),
  };
}

function keyedQueryHints(run: PlannedRun, task: Task, whyWhole: string | undefined): KeyedQueryHints {
  const sources = plannedSourcesOf(task).map((name) => [
    name,
    { table: run.linkedJob.tasks[name]!.load?.table, stored: storedOutputOf(run, name), loaded: run.preparedLoads.get(name)?.loaded },
  ]);
  return { whyWhole, whyKeepsOrder: whyKeepsOrder(run.linkedJob, task), sources: Object.fromEntries(sources) };
}
