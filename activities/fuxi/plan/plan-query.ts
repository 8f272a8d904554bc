/** Part of planning a job: determines the schema of a task's main input, and how many instances may run its query. */

import { asWarnings, joinNotes, type Notes } from '../../../services/base/notes.ts';
import type { InputFormat, TableReading } from '../../../services/datasets/contract.ts';
import { describeReading } from '../../../services/datasets/core/describe-reading.ts';
import type { TableOptions } from '../../../services/fuxi/contract.ts';
import { publishedOutput, type Task, tablePositionOf } from '../../../services/fuxi/core/document/job.ts';
import { heartbeat } from '../../heartbeats.ts';
import { asReadFailure } from '../failures.ts';
import type { PlannedFile } from '../inputs/find-input.ts';
import { type FoundTable, optionsOf, tableInputOf } from '../inputs/find-tables.ts';
import type { FuxiServices } from '../services.ts';

interface PlannedQuery extends Notes {
  instances: number | 'auto';
  table?: TableReading | undefined;
}

/**
 * Each instance runs the query on its own part of the input, so a query that combines rows, such as an aggregation, gives partial results. With
 * `instances: "auto"`, such a query therefore gets a single instance, unless its rows go only to shuffles.
 * @param inputTable the task's table named `input`, if the main input is a table instead of files from a pipe
 */
export async function planQuery(
  services: Pick<FuxiServices, 'sql'>,
  task: Task,
  files: readonly PlannedFile[],
  inputTable?: FoundTable,
): Promise<PlannedQuery> {
  const [{ program, instances }, { input }] = [task, task.inputs];
  if (program.kind !== 'sql') return { instances, table: inputTable?.reading, ...joinNotes(inputTable) };
  const { isRowByRow } = await services.sql.analyze(program);
  const writesFilesOrTable = publishedOutput(task) !== undefined || tablePositionOf(task) >= 0;
  const needsSingleInstance = !isRowByRow && instances === 'auto' && writesFilesOrTable;
  const pipeSchema =
    input?.kind === 'files'
      ? await inferTableSchema(services, task, files, input.format, optionsOf(task, 'input', input.table))
      : undefined;
  const partial = needsSingleInstance || isRowByRow || instances === 1 || task.forEach ? [] : [PARTIAL_RESULTS_NOTE];
  const notes = joinNotes(
    pipeSchema && input?.kind === 'files' ? joinNotes([describeReading(pipeSchema, input.format.kind)], pipeSchema) : inputTable,
    // Partial results that go only to later tasks are meant to be combined there.
    publishedOutput(task) || task.load ? asWarnings(partial) : partial,
  );
  return { instances: needsSingleInstance ? 1 : instances, table: inputTable?.reading ?? pipeSchema, ...notes };
}

const PARTIAL_RESULTS_NOTE = 'each instance answers for its own part of the input';

/** Determines the columns and read options of the input files. Undefined unless the task runs SQL on CSV, JSON or Parquet. */
export async function inferTableSchema(
  { sql }: Pick<FuxiServices, 'sql'>,
  { program }: Task,
  files: readonly PlannedFile[],
  { kind: format }: InputFormat,
  options?: TableOptions,
): Promise<TableReading | undefined> {
  if (program.kind !== 'sql' || (format !== 'csv' && format !== 'json' && format !== 'parquet')) return undefined;
  const { columns } = await sql.analyze(program);
  try {
    return await sql.read({ ...tableInputOf(files, format), ...(options ? { options } : {}) }, columns, () => heartbeat());
  } catch (error) {
    throw asReadFailure(error);
  }
}
