/** Decides what becomes of the rows that a merge keeps: they are reported, accepted, or removed by a rebuild. */

import { ApplicationFailure } from '@temporalio/workflow';
import type { Activities } from '../../activities/index.ts';
import { joinNotes, type Notes } from '../../services/base/notes.ts';
import { textHash } from '../../services/base/text-hash.ts';
import { sqlTablesOf } from '../../services/fuxi/core/document/inputs.ts';
import { type Job, ownerOf } from '../../services/fuxi/core/document/job.ts';
import { writerOf } from '../../services/fuxi/core/document/link-cursors.ts';
import { acceptsRows, isRebuilt } from '../../services/fuxi/core/document/merge-fields.ts';
import { upstreamOf } from '../../services/fuxi/core/document/task-graph.ts';
import type { PlannedRun } from '../../services/fuxi/core/job-master/job-run.ts';
import { historyAfter, rebuiltHistory, withAcceptedRows } from '../../services/fuxi/core/job-master/merge-history.ts';
import {
  fullReadWarning,
  incrementalRebuild,
  leftoverWarning,
  lossyRebuild,
  newWriterNote,
  partialTableWarnings,
  rebuildWarning,
} from '../../services/fuxi/core/job-master/merge-warnings.ts';
import type { SettledMerge } from '../../services/fuxi/core/job-master/write-steps.ts';
import { FILES } from '../../services/fuxi/core/record/compare.ts';
import { mentionsDate } from '../../services/fuxi/core/schedule/job-dates.ts';
import type { MergeHistory, MergeTemplate } from '../../services/fuxi/merges-contract.ts';
import type { PreparedLoad } from '../../services/fuxi/writes-contract.ts';
import type { EarlierMerge } from '../../services/lineage/publish-contract.ts';
import { jobTableName } from '../../services/odps/core/table-name.ts';

type MergeRequest = NonNullable<Parameters<Activities['prepareLoads']>[0][number]['merge']>;

/** Names the merges of a job, with its parameters, into one partition. A renamed task goes on from its earlier name. */
const mergeWriterOf = (job: Job, task: string): string => textHash(writerOf(job, '', job.tasks[task]!.load!));

export function mergeRequestOf(run: PlannedRun, name: string): MergeRequest {
  const readers = upstreamOf(run.linkedJob.tasks, name).flatMap((task) => {
    const files = run.planned.tasks[task.name]!.programs?.[FILES];
    return files === undefined ? [] : { files, used: run.state.usedFilesOf(task.name) };
  });
  return { writer: mergeWriterOf(run.linkedJob, name), readers, shared: run.sharedFiles };
}

/** Failure: InvalidJob. */
export function settleMerge(
  run: PlannedRun,
  name: string,
  { earlierMerge: earlier, readFilesHash = '', loaded }: PreparedLoad,
): SettledMerge {
  // Undefined if the load is left out.
  const keptRows = loaded?.keptRows;
  const job = run.linkedJob;
  const task = job.tasks[name]!;
  const isIncremental = cursorReadsOf(run, name).includes(true);
  const writer = mergeWriterOf(job, name);
  const merged = historyAfter(earlier?.history, {
    writer,
    template: templateOf(run, name),
    hadOtherMode: hadOtherMode(run, earlier),
    program: run.mergeProgramOf(name).hash + readFilesHash,
    keptRows,
    isIncremental,
    isPartial: earlier?.mode === 'append' || readsOwnTable(run, name) || isOfOtherPeriod(run, name, earlier),
  });
  const recordOf = (merges: MergeHistory): SettledMerge['record'] => ({ mode: 'merge', key: task.load!.key, merges });
  if (isRebuilt(job, name) && keptRows) {
    if (isIncremental) throw ApplicationFailure.nonRetryable(incrementalRebuild(task), 'InvalidJob');
    if (merged.hasOtherRows && !job.trial) throw ApplicationFailure.nonRetryable(lossyRebuild(task, merged), 'InvalidJob');
    return { record: recordOf(rebuiltHistory(merged)), notes: rebuildWarning(task, merged), replacesTable: true };
  }
  if (acceptsRows(job, name)) return { record: recordOf(withAcceptedRows(merged)), notes: partialTableWarnings(job, task, merged) };
  const ofRows = merged.leftoverRows ? leftoverWarning(task, merged) : warnAfterFullRead(run, name, keptRows);
  const isNewWriter = earlier?.history?.programs.every((each) => each.writer !== writer);
  const ofWriters = isNewWriter && !merged.leftoverRows ? newWriterNote(task, merged) : {};
  return { record: recordOf(merged), notes: joinNotes(ofRows, ofWriters, partialTableWarnings(job, task, merged)) };
}

const templateOf = (run: PlannedRun, name: string): MergeTemplate => ({
  writer: mergeWriterOf({ ...run.linkedJob, parameters: {} }, name),
  hash: run.mergeTemplateOf(name).hash,
});

/** One step of a pipeline may fill a table that a later one merges into. */
function hadOtherMode({ linkedJob: { name, partOf } }: PlannedRun, earlier: EarlierMerge | undefined): boolean {
  return partOf === undefined && earlier?.job === name && (earlier.mode === 'replace' || earlier.mode === 'append');
}

function warnAfterFullRead(run: PlannedRun, name: string, keptRows: number | undefined): Notes {
  const reads = cursorReadsOf(run, name);
  const isFullRead = reads.length > 0 && reads.every((isIncremental) => isIncremental === false);
  return isFullRead ? fullReadWarning(run.linkedJob.tasks[name]!, keptRows) : {};
}

/** For each cursor before the task: whether it has read only changes. */
const cursorReadsOf = ({ linkedJob, state }: PlannedRun, name: string): (boolean | undefined)[] =>
  upstreamOf(linkedJob.tasks, name)
    .filter(({ cursor }) => cursor)
    .map((source) => state.reportOf(source.name).isIncremental);

/** Such a query usually gives only the rows that the table lacks. */
function readsOwnTable({ linkedJob: { tasks } }: PlannedRun, name: string): boolean {
  const table = jobTableName(tasks[name]!.load!.table);
  return upstreamOf(tasks, name)
    .flatMap(sqlTablesOf)
    .some(([, { sqlTable }]) => jobTableName(sqlTable) === table);
}

function isOfOtherPeriod({ linkedJob, origin }: PlannedRun, name: string, earlier: EarlierMerge | undefined): boolean {
  if (!earlier || earlier.period === origin.identity.period) return false;
  return mentionsDate(upstreamOf(linkedJob.tasks, name).map((task) => origin.programs[ownerOf(task.name)]));
}
