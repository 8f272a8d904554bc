/** A large table that a query replaces gets only its difference (services/fuxi/differences-contract.ts). */

import { notesAbout } from '../../services/base/notes.ts';
import { sqlTablesOf } from '../../services/fuxi/core/document/inputs.ts';
import type { Task } from '../../services/fuxi/core/document/job.ts';
import type { PlannedRun } from '../../services/fuxi/core/job-master/job-run.ts';
import { isSkipped } from '../../services/fuxi/core/reuse/kept-outputs.ts';
import { COMPARED_BYTES_MIN, describeReplacement, type Replacement, whyKeepsOrder } from '../../services/fuxi/differences-contract.ts';
import { replacesAll } from '../../services/fuxi/tables-contract.ts';
import { taskKindOf } from './kinds/index.ts';
import { countMetric } from './metrics.ts';
import type { TaskLoad } from './run-write.ts';

function replacesLargeTable(run: PlannedRun, task: Task): boolean {
  if (!task.load || !replacesAll(task.load)) return false;
  if (run.state.taskProgress(task.name).bytesOut <= COMPARED_BYTES_MIN) return false;
  // A task with `cache.by` knows its changes without a comparison.
  return !taskKindOf(task).loadOptions?.(run, task).isReadByKey;
}

export const mayGetDifference = (run: PlannedRun, task: Task): boolean =>
  replacesLargeTable(run, task) && whyKeepsOrder(run.linkedJob, task) === undefined;

export const reorderingOf = (run: PlannedRun, task: Task): Pick<TaskLoad, 'reordering'> =>
  mayGetDifference(run, task)
    ? { reordering: { tables: sqlTablesOf(task).map(([, { sqlTable }]) => sqlTable), mirrors: task.mirrors } }
    : {};

/** Says which way each large table has taken, once that is final. */
export function reportReplacements(run: PlannedRun): void {
  for (const [name, prepared] of run.preparedLoads) {
    const task = run.linkedJob.tasks[name]!;
    const isIdle = !prepared.loaded && isSkipped(run.planned.tasks[name]!.skipping);
    if (isIdle || prepared.isFirst || !replacesLargeTable(run, task)) continue;
    const whole: Replacement = { way: 'whole', because: whyKeepsOrder(run.linkedJob, task) ?? 'its rows were not compared' };
    const replacement: Replacement = prepared.loaded ? (prepared.replacement ?? whole) : { way: 'unchanged' };
    if (!run.job.trial) countMetric('replacedTables', 1, { way: replacement.way });
    run.state.addNotes(notesAbout(name, { notes: [describeReplacement(task.load!.table, replacement)] }));
  }
}
