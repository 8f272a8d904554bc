import { heartbeat } from '@temporalio/activity';
import { DatasetError, type InputFormat, type TableReading } from '../../services/datasets/contract.ts';
import { describeReading } from '../../services/datasets/core/describe-reading.ts';
import { FuxiError, type TableOptions } from '../../services/fuxi/contract.ts';
import { publishedOutput, type Task } from '../../services/fuxi/core/job.ts';
import { refuse } from './failures.ts';
import { type PlannedFile, versionsOf } from './find-input.ts';
import type { FuxiServices } from './services.ts';

interface PlannedQuery {
  instances: number | 'auto';
  table?: TableReading;
  notes?: { notes: string[] };
}

/**
 * Part of planning a job: decides how an SQL task reads its input, and with how many instances. If the task writes to files, `"auto"` must give one
 * result for the whole input, so a query that combines rows, such as an aggregation, runs as a single instance.
 */
export async function planQuery(services: Pick<FuxiServices, 'sql'>, task: Task, files: readonly PlannedFile[]): Promise<PlannedQuery> {
  const { program, input, instances } = task;
  if (!('sql' in program) || input.kind !== 'files') return { instances };
  const { isRowByRow } = await services.sql.analyze(program.sql);
  const needsSingleInstance = !isRowByRow && instances === 'auto' && publishedOutput(task) !== undefined;
  const table = await readTable(services, task, files, input.format, input.table);
  const notes = [
    ...(table ? [describeReading(table, input.format.kind), ...(table.notes ?? [])] : []),
    ...(needsSingleInstance || isRowByRow || instances === 1 ? [] : [PARTIAL_RESULTS_NOTE]),
  ];
  return { instances: needsSingleInstance ? 1 : instances, ...(table ? { table } : {}), ...(notes.length > 0 ? { notes: { notes } } : {}) };
}

const PARTIAL_RESULTS_NOTE = 'each instance answers for its own part of the input';

/** Determines the columns and read options of the input files. Undefined unless the task runs SQL on CSV, JSON or Parquet. */
export async function readTable(
  { sql }: Pick<FuxiServices, 'sql'>,
  { program }: Task,
  files: readonly PlannedFile[],
  { kind: format }: InputFormat,
  options?: TableOptions,
): Promise<TableReading | undefined> {
  if (!('sql' in program) || (format !== 'csv' && format !== 'json' && format !== 'parquet')) return undefined;
  const { columns } = await sql.analyze(program.sql);
  const input = { files: files.map(({ path }) => path), ...versionsOf(files), sizes: files.map(({ size }) => size), format };
  try {
    return await sql.read({ ...input, ...(options ? { options } : {}) }, columns, () => heartbeat());
  } catch (error) {
    if ((error instanceof FuxiError || error instanceof DatasetError) && error.code !== 'StorageFailed')
      throw refuse(error.code, error.reason, { cause: error });
    throw error;
  }
}
