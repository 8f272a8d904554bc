/** A large result whose files don't have the form of its SQL table is converted by one more task, `<task>.load`. `<task>.merge` removes replaced rows. */

import { workflowInfo } from '@temporalio/workflow';
import type { Activities } from '../../activities/index.ts';
import { asWarnings, notesAbout } from '../../services/base/notes.ts';
import { followLooseColumns } from '../../services/connections/core/merge-keys.ts';
import type { LooseColumn } from '../../services/connections/keys-contract.ts';
import { type EncodedTask, encodeTask } from '../../services/fuxi/core/document/encoding.ts';
import { helperQueryOf, helperResources } from '../../services/fuxi/core/document/helper-task.ts';
import { isExtract, type Task } from '../../services/fuxi/core/document/job.ts';
import { upstreamOf } from '../../services/fuxi/core/document/task-graph.ts';
import { uploadedInputOf } from '../../services/fuxi/core/document/uploaded-table.ts';
import type { TaskTable } from '../../services/fuxi/core/plan/planned-job.ts';
import type { LoadedTable } from '../../services/fuxi/tables-contract.ts';
import type { TaskLoad } from './job-loads.ts';
import { JOB_ACTIVITY_OPTIONS, type JobRun, tableOf } from './job-run.ts';
import type { StageRunner } from './kinds/task-kind.ts';
import { runTasks } from './run-tasks.ts';
import { runStep } from './short-steps.ts';
import type { TaskMasters } from './task-masters.ts';

export function writerOf({ linkedJob, state }: JobRun, source: string, step = 'load'): EncodedTask {
  const task = linkedJob.tasks[source]!;
  let name = `${source}.${step}`;
  for (let round = 1; state.isFinished(name); round++) name = `${source}.re${step}${round > 1 ? round : ''}`;
  return encodeTask({ ...helperQueryOf(task, name, ''), resources: helperResources(task), output: { kind: 'table' } });
}

/** Without the options of the task's kind. */
export const taskLoadOf = (run: JobRun, task: string, destination: TaskLoad['destination']): TaskLoad => ({
  runId: workflowInfo().runId,
  table: tableOf(run, task),
  destination,
  owner: run.job.user,
  writer: writerOf(run, task),
  upload: uploadedInputOf(run.linkedJob.tasks[task]!),
  isOfQuery: run.linkedJob.tasks[task]!.program.kind === 'sql',
  ...(Object.hasOwn(run.linkedJob.tasks, `${task}.export`) && { isExported: true as const }),
});

type BegunLoad = Awaited<ReturnType<Activities['beginMerge']>>;

/** What a merge must ignore in its key. Warns of what it can't. */
export function looseKeyOf({ linkedJob: { tasks }, state, planned }: JobRun, name: string, key = tasks[name]!.load?.key): LooseColumn[] {
  const [source, ...others] = upstreamOf(tasks, name).filter(({ program }) => isExtract(program));
  // Rows of several sources can differ in what each of them ignores.
  if (!source || others.length > 0) return [];
  const keys = planned?.keys ?? {};
  const defined = Object.hasOwn(keys, name) ? keys[name] : [];
  const { columns, warnings } = followLooseColumns(key ?? [], defined, state.reportOf(source.name).looseColumns);
  state.addNotes(notesAbout(name, asWarnings(warnings)));
  return columns;
}

export async function runMerge(run: JobRun, runner: HelperRunner, source: string, loaded: LoadedTable): Promise<LoadedTable> {
  const request = { runId: workflowInfo().runId, loaded, writer: writerOf(run, source, 'merge'), looseColumns: looseKeyOf(run, source) };
  const summary = `find the files of ${loaded.table} that may have the same keys`;
  const begun = await runStep(JOB_ACTIVITY_OPTIONS, (steps) => steps.beginMerge.executeWithOptions({ summary }, [request]));
  return begun.writing ? runWriter(run, runner, source, begun) : begun;
}

/** Runs a task that was just added to the plan. */
export interface HelperRunner {
  run(task: Task): Promise<unknown>;
  /** The same for a task that the job can do without, if the runner allows that. @returns the message of its failure */
  tryToRun?(task: Task): Promise<string | undefined>;
  /** Call it as soon as the task is done. A further wait could change the order of the commands that running jobs have recorded. */
  end?(): void;
}

/** For the time in which the job's own tasks run. */
export const helperRunnerOf = ({ runStages, tryStages }: StageRunner): HelperRunner => ({
  run: (task) => runStages([task]),
  tryToRun: (task) => tryStages([task]),
});

/** For the time after them. */
export const whilePublishing = (run: JobRun, masters: TaskMasters): HelperRunner => ({
  run() {
    // A new FuxiMaster asks only running jobs for their containers.
    run.enter('running');
    return runTasks(run, masters);
  },
  end() {
    if (masters.holdsIdleContainers) masters.releaseContainers();
    run.enter('publishing');
  },
});

/** Adds it to the plan, after the stages of `source`. */
export function addHelper(run: JobRun, source: string, { task, planned }: NonNullable<BegunLoad['writing']>): Task {
  const earlier = run.stagesOf(source).map(encodeTask);
  run.addPlan({ tasks: { [task.name]: planned }, stages: { [source]: [...earlier, { ...task, needs: [source] }] } });
  return run.job.tasks[task.name]!;
}

/** @returns its output */
export function endHelper({ state }: JobRun, runner: HelperRunner, { name }: EncodedTask): TaskTable {
  runner.end?.();
  return { task: name, position: 0, winners: state.winners(name) };
}

export async function runWriter(
  run: JobRun,
  runner: HelperRunner,
  source: string,
  { writing, ...loaded }: BegunLoad,
): Promise<LoadedTable> {
  await runner.run(addHelper(run, source, writing!));
  const written = endHelper(run, runner, writing!.task);
  const [summary, request] = [`list the new files of the table ${loaded.table}`, { runId: workflowInfo().runId, loaded, written }];
  return runStep(JOB_ACTIVITY_OPTIONS, (steps) => steps.finishLoad.executeWithOptions({ summary }, [request]));
}
