/** The tasks that a write adds to its job: `<task>.load` converts a large result, `<task>.merge` removes replaced rows, `<task>.compare` finds a difference. */

import { type EncodedTask, encodeTask } from '../../services/fuxi/core/document/encoding.ts';
import { helperQueryOf, helperResources } from '../../services/fuxi/core/document/helper-task.ts';
import type { Task } from '../../services/fuxi/core/document/job.ts';
import type { JobRun, PlannedRun } from '../../services/fuxi/core/job-master/job-run.ts';
import type { TaskTable } from '../../services/fuxi/core/plan/planned-job.ts';
import type { HelperTask } from '../../services/fuxi/writes-contract.ts';
import { showPhase } from './job-view.ts';
import type { RunTasks, StageRunner } from './kinds/task-kind.ts';

export type HelperRunner = Pick<StageRunner, 'runStages' | 'tryStages'>;

/** The settings for a helper of `source`, with a name that no finished task has. */
export function helperSettingsOf({ linkedJob, state }: JobRun, source: string, step: 'load' | 'merge' | 'compare'): EncodedTask {
  const task = linkedJob.tasks[source]!;
  let name = `${source}.${step}`;
  for (let round = 1; state.isFinished(name); round++) name = `${source}.re${step}${round > 1 ? round : ''}`;
  return encodeTask({ ...helperQueryOf(task, name, ''), resources: helperResources(task), output: { kind: 'table' } });
}

/** Adds it to the plan, after the stages of `source`. */
export function addHelper(run: PlannedRun, source: string, { task, planned }: HelperTask): Task {
  const earlier = run.stagesOf(source).map(encodeTask);
  run.addPlan({ tasks: { [task.name]: planned }, stages: { [source]: [...earlier, { ...task, needs: [source] }] } }, Date.now());
  return run.job.tasks[task.name]!;
}

export const outputOfHelper = ({ state }: JobRun, { name }: Task): TaskTable => ({ task: name, position: 0, winners: state.winners(name) });

/** For the time after the job's own tasks. A failed helper then fails the job. */
export function whilePublishing(run: PlannedRun, runTasks: RunTasks): HelperRunner {
  async function runStages(stages: Task[]): Promise<undefined> {
    // A new FuxiMaster asks only running jobs for their containers.
    showPhase(run, 'running');
    await runTasks(stages);
    showPhase(run, 'publishing');
  }
  return { runStages, tryStages: runStages };
}
