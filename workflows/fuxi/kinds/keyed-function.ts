/** A function with `cache.by` gets only the rows of new and changed keys. It runs step by step (core/plan/key-stages.ts). */

import { workflowInfo } from '@temporalio/workflow';
import { joinNotes } from '../../../services/base/notes.ts';
import type { FunctionProgram } from '../../../services/fuxi/contract.ts';
import { type EncodedTask, encodeTask } from '../../../services/fuxi/core/document/encoding.ts';
import type { Task } from '../../../services/fuxi/core/document/job.ts';
import type { PlannedRun } from '../../../services/fuxi/core/job-master/job-run.ts';
import { CHANGED_SHARE_MAX } from '../../../services/fuxi/core/plan/carried-files.ts';
import { calledStep, type KeyStep, type KeyStepRequest, stageNameOf } from '../../../services/fuxi/core/plan/key-stages.ts';
import { isSmallOutput } from '../../../services/fuxi/core/plan/small-tasks.ts';
import { joinUsedFiles } from '../../../services/fuxi/core/reuse/used-files.ts';
import { PLAN_OPTIONS } from '../job-activities.ts';
import { countMetric } from '../metrics.ts';
import { callTaskPlanner } from '../plan-deferred.ts';
import { runStep } from '../short-steps.ts';
import type { StageRunner, TaskKind } from './task-kind.ts';

export const KEYED_FUNCTION: TaskKind<FunctionProgram> = {
  runInStages: (run, task, runner) => (run.planned.tasks[task.name]!.byKey ? runByKey(run, task, runner) : undefined),
  loadOptions: (run, { name }) => ({ isReadByKey: true, changes: changesOf(run, name) }),
  keepsDirectory: true,
  debuggedStages: inputOfFailedCalls,
  savingStage: ({ name }) => stageNameOf(name, 'calls'),
};

function inputOfFailedCalls({ state }: PlannedRun, { name }: Task): string[] {
  const mayHaveFailed = !state.isFinished(name) || state.outcomeOf(name).failed;
  const stage = [stageNameOf(name, 'misses'), stageNameOf(name, 'changes')].find((each) => state.isFinished(each));
  return mayHaveFailed && stage ? [stage] : [];
}

/** A retry has the table of a finished task, but not the files of its stages. */
function changesOf({ planned }: PlannedRun, task: string): string | undefined {
  const reuse = planned.tasks[task]!.skipping?.reuse;
  return reuse?.madeBy.runId === workflowInfo().runId ? reuse.assembled?.changes : undefined;
}

function countKeys(called: number, skipped: number): void {
  countMetric('keys', called, { outcome: 'called' });
  countMetric('keys', skipped, { outcome: 'skipped' });
}

async function runByKey(run: PlannedRun, task: Task, { runStages, whilePlanning }: StageRunner): Promise<void> {
  const { state } = run;
  const done: KeyStepRequest['done'] = {};
  const earlierStages: EncodedTask[] = [];
  const { cacheSteps } = run.planned.tasks[task.name]!;
  const usesCache = cacheSteps !== undefined;

  async function take(step: KeyStep): Promise<void> {
    const isLocal = done.keys !== undefined && Object.values(done).every((table) => isSmallOutput(state.taskProgress(table.task)));
    const request = { step, done, ...(usesCache && { usesCache }) };
    const planning = runStep(PLAN_OPTIONS, (steps) => callTaskPlanner(steps.planDeferredTask, run, task, {}, { keyStep: request }), {
      isLocal,
    });
    const plan = await whilePlanning(planning);
    const stages = plan.stages?.[task.name] ?? [];
    earlierStages.push(...stages);
    // Until its last stage is planned, the task stands in for it.
    run.addPlan(
      { tasks: plan.tasks, stages: { [task.name]: step === 'join' ? earlierStages : [...earlierStages, encodeTask(task)] } },
      Date.now(),
    );
    if (stages.length === 0) return;
    await runStages(stages.map(({ name }) => run.job.tasks[name]!));
    const name = stageNameOf(task.name, step);
    const rows = state.taskProgress(name).recordsOut;
    const { used } = state.outcomeOf(name);
    done[step] = { task: name, position: 0, winners: state.winners(name), written: run.smallTables.get(name), rows, used };
  }
  const needs = (step: KeyStep): boolean => usesCache && cacheSteps.includes(step);

  // Prometheus shows an increase only of a counter that it has seen before.
  countKeys(0, 0);
  if (needs('recover')) await take('recover');
  await take('keys');
  await take('changes');
  if (needs('hits') && done.changes!.rows > 0) await take('hits');
  if (done.hits?.rows) for (const step of ['segments', 'restore', 'misses'] as const) await take(step);
  const called = done[calledStep({ done })]!.rows;
  // Without any key, the function is called with no rows, which shows its columns.
  if (called > 0 || done.keys!.rows === 0) await take('calls');
  countKeys(called, done.keys!.rows - called);
  const { failed, report, ...calls } = state.outcomeOf(stageNameOf(task.name, 'calls'));
  if (failed) await take('known');
  if (needs('store') && called > 0) await take('store');
  if (needs('adopt') && done.changes!.rows < done.keys!.rows) await take('adopt');
  if (needs('merge')) await take('merge');
  const isFew = (step: KeyStep): boolean => done[step]!.rows < CHANGED_SHARE_MAX * done.keys!.rows;
  if (run.planned.tasks[task.name]!.mayCarry && isFew('changes')) await take('stale');
  if (done.stale && isFew('stale')) {
    if (done.stale.rows > 0) await take('mark');
    if (done.calls || done.restore) await take('new');
    await take('rest');
  }
  await take('join');

  // What the calls have read, rejected and reported is the task's own outcome.
  const { calls: earlier } = run.planned.tasks[task.name]!.skipping!;
  const used = joinUsedFiles([...(done.calls ? [calls] : []), ...(earlier ? [earlier] : [])].map((each) => each.used));
  const own = state.outcomeOf(task.name);
  const notes = joinNotes(state.outcomeOf(stageNameOf(task.name, 'recover')).report, report, own.report);
  for (const stage of [done.recover, done.calls]) if (stage) state.finishTask(stage.task, { winners: stage.winners }, Date.now());
  state.finishTask(task.name, { ...own, used, ...(failed && { failed }), report: notes }, Date.now());
}
