/** Carries out the steps of one write to a table (core/job-master/write-steps.ts). */

import type { Activities } from '../../activities/index.ts';
import { asWarnings, notesAbout } from '../../services/base/notes.ts';
import { followLooseColumns } from '../../services/connections/core/merge-keys.ts';
import type { LooseColumn } from '../../services/connections/keys-contract.ts';
import { isExtract } from '../../services/fuxi/core/document/job.ts';
import { asRebuilt } from '../../services/fuxi/core/document/merge-fields.ts';
import { upstreamOf } from '../../services/fuxi/core/document/task-graph.ts';
import { uploadedInputOf } from '../../services/fuxi/core/document/uploaded-table.ts';
import { describeDestination } from '../../services/fuxi/core/job-master/describe-job.ts';
import { type JobRun, type PlannedRun, tableOf } from '../../services/fuxi/core/job-master/job-run.ts';
import { briefly } from '../../services/fuxi/core/job-master/warnings.ts';
import { nextWriteStep, type WriteResult, type WriteStep } from '../../services/fuxi/core/job-master/write-steps.ts';
import { isSmallOutput } from '../../services/fuxi/core/plan/small-tasks.ts';
import type { LoadedTable } from '../../services/fuxi/tables-contract.ts';
import type { HelperTask, PreparedLoad } from '../../services/fuxi/writes-contract.ts';
import { addHelper, type HelperRunner, helperSettingsOf, outputOfHelper } from './helper-tasks.ts';
import { JOB_ACTIVITY_OPTIONS, PUBLISH_OPTIONS } from './job-activities.ts';
import { settleMerge } from './job-merges.ts';
import { runStep } from './short-steps.ts';

export type TaskLoad = Parameters<Activities['prepareLoads']>[0][number];

interface HelperStep {
  loaded: LoadedTable;
  helper: HelperTask;
}

/** This many small loads fit the time of a local activity. */
const LOCAL_LOADS_MAX = 4;

export async function runWrite(run: PlannedRun, runner: HelperRunner, load: TaskLoad, first: WriteStep): Promise<PreparedLoad> {
  let step = first;
  while (step.kind !== 'done') step = nextWriteStep(step, await carryOut(run, runner, load, step));
  return step.prepared;
}

async function carryOut(run: PlannedRun, runner: HelperRunner, load: TaskLoad, step: WriteStep): Promise<WriteResult> {
  const source = load.table.task;
  switch (step.kind) {
    case 'writeFiles':
    case 'removeRows':
      return writeFiles(run, runner, source, step);
    case 'beginMerge':
      return beginMerge(run, source, step.loaded);
    case 'beginComparison':
      return beginComparison(run, source, step.loaded);
    case 'compare':
      return compare(run, runner, source, step);
    case 'settleMerge':
      return { kind: 'settled', settled: settleMerge(run, source, step.prepared) };
    default: {
      const [prepared] = await prepareLoads(run, [{ ...load, destination: asRebuilt(load.destination) }]);
      return { kind: 'prepared', prepared: prepared! };
    }
  }
}

export function prepareLoads(run: JobRun, loads: TaskLoad[]): Promise<PreparedLoad[]> {
  const isFew = loads.length <= LOCAL_LOADS_MAX;
  const isLocal = isFew && loads.every(({ table }) => isSmallOutput(run.state.taskProgress(table.task)));
  const summary = `prepare the rows for ${briefly(loads.map(({ destination }) => describeDestination(destination)))}`;
  const request = isFew ? loads : loads.map((load) => ({ ...load, sharesManifest: !run.job.trial }));
  return runStep(PUBLISH_OPTIONS, (steps) => steps.prepareLoads.executeWithOptions({ summary }, [request]), { isLocal });
}

async function writeFiles(run: PlannedRun, runner: HelperRunner, source: string, { loaded, helper }: HelperStep): Promise<WriteResult> {
  const task = addHelper(run, source, helper);
  await runner.runStages([task]);
  const request = { runId: run.runId, loaded, written: outputOfHelper(run, task) };
  const summary = `list the new files of the table ${loaded.table}`;
  const finished = await runStep(JOB_ACTIVITY_OPTIONS, (steps) => steps.finishLoad.executeWithOptions({ summary }, [request]));
  return { kind: 'loaded', loaded: finished };
}

async function beginMerge(run: PlannedRun, source: string, loaded: LoadedTable): Promise<WriteResult> {
  const request = { runId: run.runId, loaded, writer: helperSettingsOf(run, source, 'merge'), looseColumns: keyCollationsOf(run, source) };
  const summary = `find the files of ${loaded.table} that may have the same keys`;
  const begun = await runStep(JOB_ACTIVITY_OPTIONS, (steps) => steps.beginMerge.executeWithOptions({ summary }, [request]));
  return { kind: 'loaded', loaded: begun };
}

async function beginComparison(run: PlannedRun, source: string, loaded: LoadedTable): Promise<WriteResult> {
  const request = { runId: run.runId, loaded, writer: helperSettingsOf(run, source, 'compare') };
  const summary = `see whether ${loaded.table} can get only its difference`;
  const begun = await runStep(JOB_ACTIVITY_OPTIONS, (steps) => steps.beginComparison.executeWithOptions({ summary }, [request]));
  return 'way' in begun ? { kind: 'compared', comparison: { replacement: begun } } : { kind: 'loaded', loaded: begun };
}

async function compare(run: PlannedRun, runner: HelperRunner, source: string, { loaded, helper }: HelperStep): Promise<WriteResult> {
  const task = addHelper(run, source, helper);
  const failure = await runner.tryStages([task]);
  if (failure !== undefined)
    return { kind: 'compared', comparison: { replacement: { way: 'whole', because: `${task.name} has failed: ${failure}` } } };
  const request = { runId: run.runId, loaded, written: outputOfHelper(run, task) };
  const summary = `list the difference of ${loaded.table}`;
  const comparison = await runStep(JOB_ACTIVITY_OPTIONS, (steps) => steps.finishComparison.executeWithOptions({ summary }, [request]));
  return { kind: 'compared', comparison };
}

/** Without the options of the task's kind. */
export const taskLoadOf = (run: PlannedRun, task: string, destination: TaskLoad['destination']): TaskLoad => ({
  runId: run.runId,
  table: tableOf(run, task),
  destination,
  owner: run.job.user,
  writer: helperSettingsOf(run, task, 'load'),
  upload: uploadedInputOf(run.linkedJob.tasks[task]!),
  isOfQuery: run.linkedJob.tasks[task]!.program.kind === 'sql',
  ...(Object.hasOwn(run.linkedJob.tasks, `${task}.export`) && { isExported: true as const }),
});

/** The columns of a merge's key in which the source ignores case or trailing spaces. Warns of what the merge can't ignore. */
export function keyCollationsOf(
  { linkedJob: { tasks }, state, planned }: PlannedRun,
  name: string,
  key = tasks[name]!.load?.key,
): LooseColumn[] {
  const [source, ...others] = upstreamOf(tasks, name).filter(({ program }) => isExtract(program));
  // Rows of several sources can differ in what each of them ignores.
  if (!source || others.length > 0) return [];
  const { keys = {} } = planned;
  const defined = Object.hasOwn(keys, name) ? keys[name] : [];
  const { columns, warnings } = followLooseColumns(key ?? [], defined, state.reportOf(source.name).looseColumns);
  state.addNotes(notesAbout(name, asWarnings(warnings)));
  return columns;
}
