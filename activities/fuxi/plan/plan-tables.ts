/** Part of planning a task: decides which rows of its tables, and which values of `forEach`, each instance gets. */

import { parseType } from '../../../services/base/column-type.ts';
import { hasCode } from '../../../services/base/errors.ts';
import type { InputFormat, SplitsFile, TableReading } from '../../../services/datasets/contract.ts';
import type { InstanceValues, SideInputs } from '../../../services/fuxi/contract.ts';
import { inlineValues } from '../../../services/fuxi/core/columns/sql-values.ts';
import { unsupportedValueType } from '../../../services/fuxi/core/columns/value-types.ts';
import { FOR_EACH_MAX, isFromTask, valueNamesProblem, valuesOf } from '../../../services/fuxi/core/document/for-each.ts';
import { inputsOf, tablesOf } from '../../../services/fuxi/core/document/inputs.ts';
import type { Task } from '../../../services/fuxi/core/document/job.ts';
import { publishedOutput } from '../../../services/fuxi/core/document/job.ts';
import { fillCommand } from '../../../services/fuxi/core/document/placeholders.ts';
import type { InstanceInputs, JobSecrets, PlannedTask } from '../../../services/fuxi/core/plan/planned-job.ts';
import { divideRows } from '../../../services/fuxi/core/plan/row-ranges.ts';
import { instanceInputsOf, planSplits } from '../../../services/fuxi/core/plan/splits.ts';
import { skipsByInstance } from '../../../services/fuxi/core/reuse/skipping.ts';
import { CHUNK_BYTES_DEFAULT } from '../../../services/pangu/contract.ts';
import { heartbeat } from '../../heartbeats.ts';
import { asReadFailure, refuse } from '../failures.ts';
import { type PlannedFile, versionsOf } from '../inputs/find-input.ts';
import { type FoundTable, tableInputOf } from '../inputs/find-tables.ts';
import { maskOf } from '../mask-secrets.ts';
import { readSmallTable } from '../run/read-rows.ts';
import type { FuxiServices } from '../services.ts';

/** Each node holds all values of a task in memory. */
const VALUES_MIB_MAX = 16;

/** The splits with which one instance reads all of these files. */
export function wholeSplits(files: readonly PlannedFile[], table: TableReading | undefined): SplitsFile {
  const { splits } = planSplits(
    files.map((file) => ({ ...file, whole: true })),
    1,
  );
  return { ...splits, ...versionsOf(files), ...(table ? { table } : {}) };
}

/** A side input that each instance reads whole. */
export function wholeSideInput(
  files: readonly PlannedFile[],
  table: TableReading | undefined,
  format: InputFormat,
): SideInputs[string] & { splits: SplitsFile } {
  return { kind: 'files', format, splits: wholeSplits(files, table) };
}

/** Divides a Parquet table by rows, for a task with `batches`. */
export async function planRowRanges(
  { sql }: FuxiServices,
  task: Task,
  { files, reading }: FoundTable,
): Promise<{ splits: SplitsFile } & InstanceInputs> {
  const input = tableInputOf(files, 'parquet');
  const groups = await sql
    .rowGroups(input, () => heartbeat())
    .catch((error) => Promise.reject(asReadFailure(error, `task ${task.name}: `)));
  const source = tablesOf(task).input!;
  const splitBytes = (source.kind === 'files' ? source.files[0]!.splitBytes : undefined) ?? CHUNK_BYTES_DEFAULT;
  const { instances, byteRanges } = divideRows(groups, task.instances, splitBytes, skipsByInstance(task));
  const splits = { files: input.files, ...versionsOf(files), sizes: [...input.sizes], table: reading, instances };
  return { splits, ...instanceInputsOf(files, byteRanges) };
}

/**
 * The values of each instance of a task with `forEach`. Failures: InvalidJob.
 * @param source the earlier task's table, if the values are its rows, and the job's secrets, which must not be among them
 */
export async function planValues(
  services: FuxiServices,
  task: Task,
  source?: { table: FoundTable; secrets: JobSecrets },
): Promise<InstanceValues[]> {
  const { name, program, forEach } = task;
  const refuseValues = (why: string): never => {
    throw refuse('InvalidJob', `"forEach" of task ${name} ${why}`);
  };
  const values = isFromTask(forEach) ? await readSmallTable(services, source!.table, FOR_EACH_MAX) : valuesOf(forEach!);
  const text = JSON.stringify(values ?? []);
  if (!values || text.length > VALUES_MIB_MAX * 2 ** 20)
    return refuseValues(`has more than ${FOR_EACH_MAX} values or ${VALUES_MIB_MAX} MiB`);
  const problem = valueNamesProblem(Object.keys(values[0] ?? {}));
  if (problem) refuseValues(problem);
  const { input: _, ...named }: Record<string, unknown> = {
    ...tablesOf(task),
    ...Object.fromEntries(inputsOf(task, 'local')),
    ...(publishedOutput(task)?.isTree && { out: true }),
  };
  const taken = program.kind === 'function' && Object.keys(named).find((port) => values.some((each) => Object.hasOwn(each, port)));
  if (taken) refuseValues(`has the name "${taken}", which another argument of the function has; rename it`);
  if (source && (await maskOf(services, source.secrets)).text(text) !== text)
    refuseValues('has the value of a secret, which would show in messages and process lists; give the task "secrets" instead');
  try {
    for (const each of values)
      if (program.kind === 'command') fillCommand(program.command, each);
      else if (program.kind === 'sql') inlineValues(program.sql, each);
  } catch (error) {
    throw hasCode(error, 'InvalidJob') ? refuse('InvalidJob', `task ${name}: ${error.reason}`) : error;
  }
  return values;
}

/** The types of the rows that `forEach` takes from an earlier task. A command gets text, so it takes any type. Failures: InvalidJob. */
export function planValueTypes({ name: task, program }: Task, { reading: { columns } }: FoundTable): Pick<PlannedTask, 'valueTypes'> {
  for (const { name, type } of columns) {
    const unsupported = program.kind !== 'command' && unsupportedValueType(parseType(type));
    if (unsupported)
      throw refuse('InvalidJob', `"forEach" of task ${task} can't pass the ${unsupported} in the column "${name}"; cast it to VARCHAR`);
  }
  return { valueTypes: Object.fromEntries(columns.map(({ name, type }) => [name, type])) };
}
