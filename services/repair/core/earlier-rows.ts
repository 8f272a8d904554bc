/** Finds the rows that a period has written in another way than its job would now. A run must replace them, or else the period is there twice. */

import { tryOr } from '../../base/errors.ts';
import { keepsRows } from '../../base/output-mode.ts';
import type { Job, Task } from '../../fuxi/core/document/job.ts';
import { batchOf } from '../../fuxi/core/document/row-changes.ts';
import { describeParameters } from '../../fuxi/core/document/run-fields.ts';
import { selectFiles } from '../../fuxi/core/plan/table-partitions.ts';
import { tableWriteOf } from '../../fuxi/core/schedule/run-writes.ts';
import { BATCH_COLUMN, type PartitionedRows } from '../../fuxi/tables-contract.ts';
import type { LineageRecord, Output } from '../../lineage/contract.ts';
import { outputName } from '../../lineage/core/locations.ts';
import { jobTableName } from '../../odps/core/table-name.ts';
import { areSameParameters, originOf, type ParameterOrigin } from '../../shennong/core/schedule-parameters.ts';
import type { LedgerRun } from '../../shennong/jobs-contract.ts';
import type { JobHistory } from './job-history.ts';
import { mergedOutputs, outputsOfTask } from './job-outputs.ts';
import { outputKey } from './match-outputs.ts';
import type { StoredTables } from './stored-tables.ts';

/** What is known of one period. The runs and records are those with any parameters. */
export interface PeriodWrites {
  history: JobHistory;
  /** The present document, for the period's date. */
  job: Job;
  /** For a pipeline: the steps of its latest successful run. */
  steps?: Job | undefined;
  /** The newest first. */
  runs: readonly LedgerRun[];
  records: readonly LineageRecord[];
  /** Describes the rows that it may have appended under another name (former-names.ts). */
  formerRows?: string | undefined;
  /** Has the tables of `tablesOfPeriod`. */
  tableOf: StoredTables;
}

export function parameterOrigin({ parameters, timeline }: JobHistory, run: LedgerRun | LineageRecord): ParameterOrigin {
  if (areSameParameters(run.parameters, parameters)) return 'current';
  return originOf(timeline, run.parameters, 'atMs' in run ? (run.startedAtMs ?? run.atMs) : run.publishedAtMs);
}

const batchIn = ({ partition }: Output): string | undefined => partition?.[BATCH_COLUMN];

/** The batches that were appended with the schedule's earlier parameters, to tables to which the job still appends. */
export function supersededRecords<Each extends LineageRecord>(history: JobHistory, job: Job, records: readonly Each[]): Each[] {
  const tables = Object.values(job.tasks).flatMap(({ load }) => (load?.batch ? jobTableName(load.table) : []));
  return records.filter(
    (record) => batchIn(record.output) && tables.includes(record.output.location) && parameterOrigin(history, record) === 'superseded',
  );
}

/** The SQL tables that may have rows of the period. */
export function tablesOfPeriod({ job, steps, runs, records }: Pick<PeriodWrites, 'job' | 'steps' | 'runs' | 'records'>): string[] {
  if (runs.length + records.length === 0) return [];
  const loads = Object.values((steps ?? job).tasks).flatMap(({ load }) => (load ? jobTableName(load.table) : []));
  return [...loads, ...records.flatMap(({ output }) => (batchIn(output) ? output.location : []))];
}

/** Describes rows of the period that another run would keep beside its own. */
export function findKeptRows(period: PeriodWrites): string | undefined {
  let rows = period.job.pipeline && (batchOfOtherParameters(period) ?? rowsBeforeAppends(period));
  for (const task of Object.values(period.job.tasks).filter(tableWriteOf))
    rows ??= rowsOfOtherMode(period, task) ?? (task.load ? rowsElsewhere(period, task) : exportedRows(period, task));
  const kept = [rows, period.formerRows].filter(Boolean);
  return kept.length > 0 ? `another run would not replace ${kept.join(', nor ')}` : undefined;
}

/** A pipeline declares no appends, so a repair can't tell it which batches to supersede. */
function batchOfOtherParameters({ history, records, tableOf }: PeriodWrites): string | undefined {
  for (const { output } of records.filter((each) => ['superseded', 'unknown'].includes(parameterOrigin(history, each)))) {
    const table = batchIn(output) && tableOf(output.location);
    if (table && pathsOf(table, output).length > 0) return `the rows that were appended to ${output.location} for ${batchIn(output)}`;
  }
  return undefined;
}

/** A pipeline's runs record no modes. */
function rowsBeforeAppends(period: PeriodWrites): string | undefined {
  const { steps, runs, history } = period;
  if (!steps || !runs.some((run) => run.outcome === 'done' && parameterOrigin(history, run) !== 'deliberate')) return undefined;
  let rows: string | undefined;
  for (const { load } of Object.values(steps.tasks)) if (load?.batch) rows ??= rowsWithoutBatch(period, load.table);
  return rows;
}

/** For a period that has succeeded: an append would have left a record of its batch. */
function rowsWithoutBatch({ records, tableOf }: PeriodWrites, table: string): string | undefined {
  const location = jobTableName(table);
  if (records.some(({ output }) => output.location === location && batchIn(output))) return undefined;
  return tableOf(location)?.files.some(({ batch }) => !batch) ? `the rows that it has written to ${table} without append` : undefined;
}

/** With the same parameters, an export's marker keeps it from appending twice. */
export function outsideAppendRisk({ history, job, runs }: PeriodWrites): string | undefined {
  const task = Object.values(job.tasks).find((each) => !each.load && appendsBatch(job, each));
  const hasAppended = runs.some((run) => run.outcome === 'done' && parameterOrigin(history, run) === 'current');
  return task && hasAppended ? `it has appended to ${tableWriteOf(task)!.table}, where another run can't replace its rows` : undefined;
}

export const appendsBatch = (job: Job, task: Task): boolean =>
  tableWriteOf(task)?.mode === 'append' && batchOf(job, task.name) !== undefined;

function rowsOfOtherMode(period: PeriodWrites, task: Task): string | undefined {
  const { history, job, runs, tableOf } = period;
  const { table, mode } = tableWriteOf(task)!;
  const output = outputsOfTask(job, task).at(-1)!;
  const isMerge = mergedOutputs(history.document!, job).some(({ location }) => location === output.location);
  const last = runs.find((run) => run.outcome === 'done' && parameterOrigin(history, run) !== 'deliberate');
  if (!last || !(isMerge || output.partition)) return undefined;
  // Releases before 0.4 have recorded no modes.
  if (!last.writeModes) return task.load?.batch && rowsWithoutBatch(period, table);
  const earlier = Object.hasOwn(last.writeModes, table) ? last.writeModes[table] : mode;
  if (earlier === mode || (task.load && !tableOf(output.location)?.files.length)) return undefined;
  return `the rows that it has written to ${table} by ${earlier}, since it now uses ${mode}`;
}

/** A run may have exported before it failed, and no undo takes an export back. */
function exportedRows({ history, job, runs }: PeriodWrites, task: Task): string | undefined {
  const run = runs.find((each) => {
    const origin = parameterOrigin(history, each);
    return origin === 'superseded' || (origin !== 'deliberate' && each.outcome === 'done');
  });
  if (!run || !appendsBatch(job, task) || parameterOrigin(history, run) === 'current') return undefined;
  return `any rows that it has appended to ${tableWriteOf(task)!.table} with ${describeParameters(run.parameters) || 'no parameters'}`;
}

/** Rows that the period's last publication has put into another partition or batch. */
function rowsElsewhere({ history, job, runs, records, tableOf }: PeriodWrites, task: Task): string | undefined {
  const output = outputsOfTask(job, task).at(-1)!;
  const { table: name, mode } = tableWriteOf(task)!;
  // The record of a merge goes to the next period, so the records that are left may be outdated.
  if (!output.partition && runs.some(({ writeModes }) => writeModes?.[name] === mode)) return undefined;
  const inTable = records.filter((record) => record.output.location === output.location && !isApart(history, record));
  const lastMs = Math.max(...inTable.map(({ publishedAtMs }) => publishedAtMs));
  const last = inTable.filter(({ publishedAtMs }) => publishedAtMs === lastMs).map((record) => record.output);
  const table = last.length > 0 && !last.map(outputKey).includes(outputKey(output)) && tableOf(output.location);
  // A period that has its present batch already gets no more rows by another run.
  if (!table || (batchIn(output) && pathsOf(table, output).length > 0)) return undefined;

  const replaced = Object.values(job.tasks)
    .filter(({ load }) => load && (load.batch || !keepsRows(load)))
    .flatMap((each) => outputsOfTask(job, each).filter(({ location }) => location === output.location))
    .concat(supersededRecords(history, job, inTable).map((record) => record.output));
  const replacedPaths = new Set(replaced.flatMap((each) => pathsOf(table, each)));
  const kept = last.find((each) => each.partition && pathsOf(table, each).some((path) => !replacedPaths.has(path)));
  return (
    kept && (batchIn(kept) ? `the rows that were appended to ${output.location} for ${batchIn(kept)}` : `its rows in ${outputName(kept)}`)
  );
}

/** Whether the record's rows are meant to stay beside the schedule's. If its parameters leave that open, a partition of their own shows it. */
function isApart(history: JobHistory, record: LineageRecord): boolean {
  const origin = parameterOrigin(history, record);
  return origin === 'deliberate' || (origin === 'unknown' && !batchIn(record.output));
}

function pathsOf(table: PartitionedRows, output: Output): string[] {
  const batch = batchIn(output);
  const files = batch
    ? table.files.filter((file) => file.batch === batch)
    : tryOr(() => selectFiles(table, { sqlTable: output.location, partition: output.partition }), []);
  return files.map(({ path }) => path);
}
