import { heartbeat } from '@temporalio/activity';
import type { InputFormat, TableReading } from '../../services/datasets/contract.ts';
import { describeReading } from '../../services/datasets/core/describe-reading.ts';
import type { TableOptions } from '../../services/fuxi/contract.ts';
import { publishedOutput, type Task, tablePositionOf } from '../../services/fuxi/core/job.ts';
import { asReadFailure } from './failures.ts';
import type { PlannedFile } from './find-input.ts';
import { type FoundTable, optionsOf, tableInputOf } from './find-tables.ts';
import type { FuxiServices } from './services.ts';

interface PlannedQuery {
  instances: number | 'auto';
  table?: TableReading | undefined;
  notes: string[];
}

/**
 * Part of planning a job: decides how a task reads its main input as a table, and with how many instances. Unless SQL feeds only shuffles, `"auto"`
 * must give one result for the whole input, so a query that combines rows, such as an aggregation, runs as a single instance.
 * @param found the table `input`, if the files are not those of pipes
 */
export async function planQuery(
  services: Pick<FuxiServices, 'sql'>,
  task: Task,
  files: readonly PlannedFile[],
  found?: FoundTable,
): Promise<PlannedQuery> {
  const { program, input, instances } = task;
  if (!('sql' in program)) return { instances, table: found?.reading, notes: found?.notes ?? [] };
  const { isRowByRow } = await services.sql.analyze(program.sql);
  const hasResult = publishedOutput(task) !== undefined || tablePositionOf(task) >= 0;
  const needsSingleInstance = !isRowByRow && instances === 'auto' && hasResult;
  const piped =
    input.kind === 'files' ? await readTable(services, task, files, input.format, optionsOf(task, 'input', input.table)) : undefined;
  const notes = [
    ...(piped && input.kind === 'files' ? [describeReading(piped, input.format.kind), ...(piped.notes ?? [])] : (found?.notes ?? [])),
    ...(needsSingleInstance || isRowByRow || instances === 1 || task.forEach ? [] : [PARTIAL_RESULTS_NOTE]),
  ];
  return { instances: needsSingleInstance ? 1 : instances, table: found?.reading ?? piped, notes };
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
  try {
    return await sql.read({ ...tableInputOf(files, format), ...(options ? { options } : {}) }, columns, () => heartbeat());
  } catch (error) {
    throw asReadFailure(error);
  }
}
