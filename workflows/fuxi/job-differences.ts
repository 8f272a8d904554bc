/** A large table that a query replaces gets only its difference (services/fuxi/differences-contract.ts). */

import { workflowInfo } from '@temporalio/workflow';
import { notesAbout } from '../../services/base/notes.ts';
import { sqlTablesOf } from '../../services/fuxi/core/document/inputs.ts';
import type { Task } from '../../services/fuxi/core/document/job.ts';
import { isSkipped } from '../../services/fuxi/core/reuse/kept-outputs.ts';
import {
  COMPARED_BYTES_MIN,
  describeReplacement,
  EARLIER_RELEASE,
  type Replacement,
  whyKeepsOrder,
} from '../../services/fuxi/differences-contract.ts';
import { replacesAll } from '../../services/fuxi/tables-contract.ts';
import type { PreparedLoad, TaskLoad } from './job-loads.ts';
import { JOB_ACTIVITY_OPTIONS, type JobRun } from './job-run.ts';
import { taskKindOf } from './kinds/index.ts';
import { countMetric } from './metrics.ts';
import { runStep } from './short-steps.ts';
import { addHelper, endHelper, type HelperRunner, writerOf } from './table-writer.ts';

function replacesLargeTable(run: JobRun, task: Task): boolean {
  if (!task.load || !replacesAll(task.load)) return false;
  if (run.state.taskProgress(task.name).bytesOut <= COMPARED_BYTES_MIN) return false;
  // A task with `cache.by` knows its changes without a comparison.
  return !taskKindOf(task).loadOptions?.(run, task).isReadByKey;
}

export const mayGetDifference = (run: JobRun, task: Task): boolean =>
  replacesLargeTable(run, task) && whyKeepsOrder(run.linkedJob, task) === undefined;

export const reorderingOf = (run: JobRun, task: Task): Pick<TaskLoad, 'reordering'> =>
  mayGetDifference(run, task)
    ? { reordering: { tables: sqlTablesOf(task).map(([, { sqlTable }]) => sqlTable), mirrors: task.mirrors } }
    : {};

/** @param prepared with its files written. @returns the load that takes its place */
export async function runComparison(run: JobRun, runner: HelperRunner, source: string, prepared: PreparedLoad): Promise<PreparedLoad> {
  // A whole load can't lose against a steady writer.
  if (run.hasLostCommit) return { ...prepared, replacement: { way: 'whole', because: 'a table has changed while the job published' } };
  const { runId } = workflowInfo();
  const whole = prepared.loaded!;
  const begun = await runStep(JOB_ACTIVITY_OPTIONS, (steps) =>
    steps.beginComparison.executeWithOptions({ summary: `see whether ${whole.table} can get only its difference` }, [
      { runId, loaded: whole, writer: writerOf(run, source, 'compare') },
    ]),
  );
  if ('way' in begun) return { ...prepared, replacement: begun };
  const { writing, ...loaded } = begun;
  const helper = addHelper(run, source, writing!);
  const failure = runner.tryToRun ? await runner.tryToRun(helper) : void (await runner.run(helper));
  const written = endHelper(run, runner, writing!.task);
  if (failure !== undefined) return { ...prepared, replacement: { way: 'whole', because: `${helper.name} has failed: ${failure}` } };
  const { replacement, difference, same } = await runStep(JOB_ACTIVITY_OPTIONS, (steps) =>
    steps.finishComparison.executeWithOptions({ summary: `list the difference of ${whole.table}` }, [{ runId, loaded, written }]),
  );
  if (same) return { ...prepared, replacement, loaded: undefined, compared: { ...prepared.compared, ...same } };
  return { ...prepared, replacement, loaded: difference ?? whole };
}

/** Says which way each large table has taken, once that is final. */
export function reportReplacements(run: JobRun): void {
  for (const [name, prepared] of run.preparedLoads) {
    const task = run.linkedJob.tasks[name]!;
    const isIdle = !prepared.loaded && isSkipped(run.planned!.tasks[name]!.skipping);
    if (isIdle || prepared.isFirst || !replacesLargeTable(run, task)) continue;
    const whole: Replacement = { way: 'whole', because: whyKeepsOrder(run.linkedJob, task) ?? EARLIER_RELEASE };
    const replacement: Replacement = prepared.loaded ? (prepared.replacement ?? whole) : { way: 'unchanged' };
    if (!run.job.trial) countMetric('replacedTables', 1, { way: replacement.way });
    run.state.addNotes(notesAbout(name, { notes: [describeReplacement(task.load!.table, replacement)] }));
  }
}
