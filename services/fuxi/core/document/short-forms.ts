/**
 * Expands the short forms of a task, `input`, `output` and `checks`, into the same inputs, outputs and tasks that pipes would give. The tables that
 * a query names are added later, by link-tables.ts, because only DuckDB can parse a query.
 */

import type { ReportProblem } from '../../../base/problems.ts';
import type { TableFormat } from '../../../datasets/contract.ts';
import { webAdvice } from '../../../datasets/core/web-path.ts';
import { readsTables, writesTable } from '../kinds/program-facts.ts';
import { mentionsDate, NO_DATE } from '../schedule/job-dates.ts';
import { setFixedPaths } from './at-field.ts';
import { checksNameOf, checksOfSpec, checksTaskOf } from './checks.ts';
import { addFiles, addOutput, fileOutput } from './connect-pipes.ts';
import type { TaskField } from './connection-fields.ts';
import { addExport, connectInput, waitForExports } from './connection-fields.ts';
import type { TaskSpec, UsableDocument } from './document-schema.ts';
import { addFileInput, addTree, setFileBatches, treeTableOf } from './file-fields.ts';
import { sqlSource } from './inputs.ts';
import { rejectedNameOf, type TableSource, type Task } from './job.ts';
import { completeMirror, isOfMirror } from './mirror-task.ts';
import { checkOutputList, givenOutputsOf, isSqlTableOutput } from './output-list.ts';
import { needsAllColumns, rowChangesOf } from './row-changes.ts';
import type { OutputSpec } from './task-fields.ts';
import { ANY_PATH, isStored } from './task-fields.ts';

const EXTENSIONS: Readonly<Record<TableFormat, string>> = { csv: '.csv', json: '.json', parquet: '.parquet' };

/** A task's `input` and `inputs`, each with its path in the document. */
export const givenInputsOf = ({ input, inputs }: TaskSpec, at: string) =>
  Object.entries({ ...(input !== undefined && { input }), ...inputs }).map(([port, given]) => ({
    port,
    given,
    path: port === 'input' ? `${at}.input` : `${at}.inputs.${port}`,
  }));

export function expandShortForms(document: UsableDocument, tasks: Record<string, Task>, refuse: ReportProblem): void {
  const names = new Set(Object.keys(document.tasks));
  for (const [name, spec] of Object.entries(document.tasks)) {
    const [task, at] = [tasks[name]!, `tasks.${name}`];
    checkOutputList(spec, at, refuse);
    if (isOfMirror(spec)) completeMirror(task, spec);
    else connectTask({ document, tasks, task, at, refuse }, spec, names);
    const checks = checksOfSpec(spec);
    if (checks) tasks[checksNameOf(name)] = checksTaskOf(task, checks, document.tasks);
  }
  waitForExports(tasks);
}

function connectTask(field: TaskField, spec: TaskSpec, names: ReadonlySet<string>): void {
  const { task, at, refuse } = field;
  for (const { port, given, path } of givenInputsOf(spec, at)) {
    const input = typeof given === 'object' && given.connection ? connectInput({ ...field, at: path }, port, given) : given;
    const isReader = typeof input === 'string' && input !== given;
    if (input !== undefined) addInput(task, port, input, isReader ? new Set([input]) : names, path, refuse);
  }
  setFileBatches(task, spec, at, refuse);
  setFixedPaths(task, spec, at, refuse);
  for (const { given, path } of givenOutputsOf(spec, at)) {
    // A schema is a field of the task's program, and no destination.
    if (typeof given === 'object' && given.schema !== undefined) continue;
    const changes = rowChangesOf(given, path, refuse);
    if (typeof given === 'object' && given.connection) addExport({ ...field, at: path }, given, changes);
    else addDestination(task, given, path, refuse);
    if (isSqlTableOutput(given)) Object.assign(task.load!, changes, needsAllColumns(spec, changes) && { needsAllColumns: true });
  }
}

function addInput(
  task: Task,
  port: string,
  given: NonNullable<TaskSpec['input']>,
  names: ReadonlySet<string>,
  at: string,
  refuse: ReportProblem,
): void {
  const isMain = port === 'input';
  if (Object.hasOwn(task.inputs, port)) return refuse(at, `a pipe already leads to ${task.name}:${port}; remove one of them`);
  const setTable = (source: TableSource): void => {
    if (readsTables(task.program) || !isMain) task.inputs[port] = { kind: 'table', source };
    else
      refuse(
        at,
        `is a table, but ${task.name} reads none; give its command "stdin": "csv" or "json", or connect it by a pipe with a "shuffle"`,
      );
  };
  if (typeof given === 'object' && given.files !== undefined) {
    const isTable = task.program.kind === 'sql' && !isStored(given.files);
    return isTable ? setTable(treeTableOf(given.files, given)) : addFileInput(task, port, given.files);
  }
  if (typeof given === 'string' && names.has(given)) return setTable({ kind: 'task', task: given });
  const rejecter = typeof given === 'string' ? given.split('.')[0]! : '';
  if (names.has(rejecter) && given === rejectedNameOf(rejecter)) return setTable({ kind: 'task', task: rejecter, isRejected: true });
  if (typeof given === 'string' && !ANY_PATH.test(given))
    return refuse(
      at,
      webAdvice(given) ??
        `there is no task "${given}"; the tasks are ${[...names].join(', ')}. For a SQL table, write { "table": "${given}" }`,
    );
  const { path, table, partition, format, options } =
    typeof given === 'string' ? ({ path: given } as Exclude<typeof given, string>) : given;
  if (table !== undefined) return setTable(sqlSource({ sqlTable: table.toLowerCase(), ...partitionField(partition, at, refuse) }));
  if (format !== 'lines' && format !== 'file' && (!isMain || (readsTables(task.program) && !format)))
    return setTable({ kind: 'files', files: [{ filePattern: path! }], ...(format && { format }), ...(options && { options }) });
  if (!isMain) return;
  const source = { filePattern: path!, format: format ?? 'lines', ...(options ? { table: options } : {}) };
  addFiles(task, source, at, (_, message) => refuse(at, message));
}

function partitionField(
  given: Record<string, string | number> = {},
  at: string,
  refuse: ReportProblem,
): { partition?: Record<string, string> } {
  if (mentionsDate(given)) refuse(`${at}.partition`, NO_DATE);
  const values = Object.entries(given).map(([column, value]) => [column, String(value)]);
  return values.length > 0 ? { partition: Object.fromEntries(values) } : {};
}

function addDestination(task: Task, given: OutputSpec, at: string, refuse: ReportProblem): void {
  if (typeof given === 'string' && !ANY_PATH.test(given))
    return refuse(at, `must be a path such as /out/${task.name}. For a SQL table, write { "table": "${given}" }`);
  if (typeof given === 'object' && given.files !== undefined)
    return addTree(task, given.files, given.overwrite, at, (path, message) => refuse(path, mentionsDate(given.files) ? NO_DATE : message));
  const { path, table, partition, overwrite, parts, replaceColumns, ...rest } =
    typeof given === 'string' ? ({ path: given } as Exclude<typeof given, string>) : given;
  if (table !== undefined) {
    task.load = { table: table.toLowerCase(), ...partitionField(partition, at, refuse), ...(replaceColumns && { replacesColumns: true }) };
    return;
  }
  if (mentionsDate(path)) return refuse(at, NO_DATE);
  const format = rest.format ?? (writesTable(task.program) ? 'parquet' : undefined);
  const refuseHere: ReportProblem = (_, message) => refuse(at, message);
  const output = fileOutput(task, { filePattern: path!, overwrite: false, ...(format ? { format } : {}) }, at, refuseHere);
  // A copy replaces single files and not the directory, so it has no earlier parts.
  const replaces = overwrite ?? (task.program.kind === 'copy' ? false : 'parts');
  addOutput(
    task,
    { ...output, overwrite: replaces, ...(parts && { parts }), ...(format ? { ending: EXTENSIONS[format] } : {}) },
    at,
    refuseHere,
  );
}
